// Command leader is built in the sources of a release. It admits and applies commands with that release's registry, for TestEitherLeader.
package main

import (
	"encoding/gob"
	"log"
	"os"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func main() {
	state, err := registry.Open(os.Args[1], registry.Options{
		CheckNote:      func(*registrypb.PublishCheckpoint) error { return nil },
		CheckTimestamp: func(*registrypb.Timestamp) error { return nil },
	})
	if err != nil {
		log.Fatal(err)
	}
	defer state.Close()
	in, out := gob.NewDecoder(os.Stdin), gob.NewEncoder(os.Stdout)
	for {
		var request struct {
			Entry []byte
			Apply bool
		}
		var reply struct {
			Refusal    string
			Unreadable bool
			Chain      [32]byte
		}
		if in.Decode(&request) != nil {
			return
		}
		commands, err := registry.DecodeEntry(request.Entry)
		switch reply.Unreadable = err != nil; {
		case reply.Unreadable:
		case request.Apply:
			state.Apply([]registry.LogEntry{{Index: state.Applied() + 1, Data: request.Entry}})
		default:
			err = state.Admit(commands[0])
		}
		if reply.Chain, _ = state.Chain(); err != nil {
			reply.Refusal = err.Error()
		}
		if err := out.Encode(reply); err != nil {
			log.Fatal(err)
		}
	}
}
