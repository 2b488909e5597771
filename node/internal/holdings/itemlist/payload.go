package itemlist

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"dengbei/node/internal/store/payload"
	"dengbei/node/rpc"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Payload opens the files of a record's items. One goroutine at a time may use it.
type Payload struct{ files *payload.Files }

// OpenPayload opens the files of a record of this centre. They can be read until ctx ends or the payload is closed.
func (l *Lists) OpenPayload(ctx context.Context, rec *registrypb.Record) (*Payload, error) {
	bag, err := l.repos.OpenReadableBag(ctx, rec)
	if err != nil {
		return nil, err
	}
	return &Payload{l.folders.Stored(ctx, bag, l.cfg.Path())}, nil
}

// Open opens a file. The list says that it was there, so one that is not is lost.
func (p *Payload) Open(f item.File) (*payload.File, error) {
	file, err := p.files.Open(f.FullPath())
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, payload.ErrDamaged) {
		err = fmt.Errorf("%w: %w", rpc.ErrLost, err)
	}
	return file, err
}

// Close ends the reading of a container.
func (p *Payload) Close() error { return p.files.Close() }
