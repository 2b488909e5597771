package node

import (
	"context"
	"time"

	"dengbei/chunkstore"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/replication"
	"dengbei/replication/manifest"
)

// observer turns what replication finds into alarms.
type observer struct{ n *Node }

// Received implements [replication.Observer]. What was moved aside as damaged is of no use any more.
func (o observer) Received(repository, _ string, f manifest.File) {
	o.n.base.Storage.NoteReceived(repository, f.Name)
	if _, isDocument := filestore.DocumentDigest(f.Name); isDocument {
		return
	}
	store, err := o.n.base.Holdings.Store(repository, false)
	var name chunkstore.Name
	if err == nil {
		name, err = store.Name(f.Name)
	}
	if err == nil {
		err = store.Files.DropDamaged(name)
	}
	if err != nil {
		o.n.log.Warn("damaged file not removed after healing", "repository", repository, "file", f.Name, "err", err)
	}
}

// Damaged implements [replication.Observer].
func (o observer) Damaged(repository, source, name string) {
	o.n.incidents.Raise(alarm.Holder, message.New("file.delivered_damaged"),
		message.New("about.file_from", "path", name, "repository", repository, "centre", source))
}

// Missing implements [replication.Observer].
func (observer) Missing(string, string, string) {}

// Broke implements [replication.Observer].
func (o observer) Broke(source string) {
	if code, _, err := registry.ParseServerID(source); err == nil { // sources are members
		o.n.breaks.Note(code, time.Now())
	}
}

// Confirmed implements [replication.Observer].
func (o observer) Confirmed(r replication.Receipt) {
	o.n.log.Info("off-site copy confirmed", "repository", r.Repository, "seq", r.Sequence, "bytes", r.SizeBytes)
}

func (n *Node) replicate(ctx context.Context) {
	if err := n.base.Replicator.Run(ctx); err != nil && ctx.Err() == nil {
		n.incidents.Halt(alarm.Failure, message.New("copy.stopped"), err)
	}
}
