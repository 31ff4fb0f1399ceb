// A register on a primary, which sends each write and a regular ping to a backup. At its tenth write, the backup blocks for good.
//
//	server ROLE
package main

import (
	"fmt"
	"net"
	"net/http"
	"net/rpc"
	"os"
	"sync"
	"time"
)

type Backup struct {
	writes int
	unread chan string
}

func (backup *Backup) Store(value string, _ *bool) error {
	if backup.writes++; backup.writes == 10 {
		backup.unread <- value
	}
	return nil
}

func (*Backup) Ping(string, *bool) error { return nil }

var (
	lock   sync.Mutex
	values = map[string]string{}
)

func call(method, value string) {
	if client, err := rpc.Dial("tcp", "backup1:8000"); err == nil {
		client.Call(method, value, new(bool))
		client.Close()
	}
}

func serve(reply http.ResponseWriter, request *http.Request) {
	lock.Lock()
	defer lock.Unlock()
	if value := request.URL.RawQuery; value != "" {
		call("Backup.Store", value)
		values[request.URL.Path] = value
	} else if value, isKnown := values[request.URL.Path]; isKnown {
		fmt.Fprint(reply, value)
	} else {
		fmt.Fprint(reply, "null")
	}
}

//go:noinline
func tick() {
	call("Backup.Ping", "")
}

func main() {
	listener, _ := net.Listen("tcp", ":8000")
	if os.Args[1] == "backup" {
		rpc.Register(&Backup{unread: make(chan string)})
		rpc.Accept(listener)
	}
	go http.Serve(listener, http.HandlerFunc(serve))
	for range time.Tick(200 * time.Millisecond) {
		tick()
	}
}
