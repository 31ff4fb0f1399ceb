package main

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
)

func main() {
	var values sync.Map
	panic(http.ListenAndServe(":8000", http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		key, value, isWrite := strings.Cut(request.URL.Path[1:], "/")
		if isWrite {
			values.Store(key, value)
		}
		stored, _ := values.LoadOrStore(key, "null")
		fmt.Fprint(response, stored)
	})))
}
