// Report a position, and then print whether the node leads: go run client.go STATE.control POSITION
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"time"
)

type reply struct {
	Status    int
	Token     uint64
	ExpiresAt float64 `json:"expires_at"`
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	var contact struct{ Address, Secret string }
	text, err := os.ReadFile(os.Args[1])
	check(err)
	check(json.Unmarshal(text, &contact))
	socket, err := net.Dial("unix", strings.Replace(contact.Address, "\x00", "@", 1))
	check(err)
	fmt.Fprintln(socket, contact.Secret)
	fmt.Fprintf(socket, `{"input": "flushed", "arguments": [%s]}`+"\n", os.Args[2])
	fmt.Fprintln(socket, `{"watch": true, "interval": 0.05}`)

	replies := make(chan reply)
	go func() {
		for decoder := json.NewDecoder(socket); ; {
			var next reply
			check(decoder.Decode(&next))
			replies <- next
		}
	}()
	fmt.Println("status", (<-replies).Status)

	var expiry <-chan time.Time
	for shown := "not leading"; ; {
		state := "not leading"
		select {
		case now := <-replies:
			if left := time.Until(time.UnixMilli(int64(now.ExpiresAt * 1000))); left > 0 {
				state, expiry = fmt.Sprint("leading with token ", now.Token), time.After(left)
			}
		case <-expiry: // A paused node sends nothing.
		}
		if state != shown {
			fmt.Println(state)
			shown = state
		}
	}
}
