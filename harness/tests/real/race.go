// The server of race.c in Go.
package main

import (
	"encoding/json"
	"net/http"
	"os"
	"strings"
	"sync"
)

var lock sync.Mutex
var lists = map[string][]string{}
var isFixed = len(os.Args) == 2 && os.Args[1] == "fixed"

func add(key, item string) {
	lock.Lock()
	list := lists[key]
	if !isFixed {
		lock.Unlock()
		lock.Lock() // the window
	}
	lists[key] = append(list[:len(list):len(list)], item)
	lock.Unlock()
}

// It is inlined into serve, and also has a copy that nothing calls.
func list(key string) []string {
	return append([]string{}, lists[key]...)
}

func forgetEverything(key string) []string {
	lists = map[string][]string{}
	return nil
}

var commands = map[string]func(string) []string{"list": list, "forget": forgetEverything}

func serve(response http.ResponseWriter, request *http.Request) {
	words := strings.Split(request.URL.Path[1:], "/")
	if command := commands[request.Method]; command != nil {
		command(words[0])
	} else if len(words) == 2 {
		add(words[0], words[1])
	}
	lock.Lock()
	items := list(words[0])
	lock.Unlock()
	json.NewEncoder(response).Encode(items)
}

func main() {
	http.ListenAndServe(":8000", http.HandlerFunc(serve))
}
