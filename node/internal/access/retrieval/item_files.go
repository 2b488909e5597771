package retrieval

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Get streams the files of items, each with its proof. Like any restore it is registered before the first byte leaves the node.
func (s ItemsServer) Get(req *nodepb.GetItemsRequest, stream nodepb.Items_GetServer) error {
	ctx := stream.Context()
	g, named, err := s.itemGrant(ctx, req)
	if err != nil {
		return err
	}
	items, err := s.presentParts(ctx, g, named, !req.GetAsRegistered())
	if err != nil {
		return err
	}
	if err := s.dropUnreviewedText(ctx, g, items); err != nil {
		return err
	}
	found := &selection{}
	for _, e := range items {
		if err := s.checkNotDestroyed(e.Version()); err != nil {
			return err
		}
		found.records = append(found.records, e.Record.GetSeq())
		for _, f := range e.Item.Files {
			found.files, found.sizeBytes = found.files+1, found.sizeBytes+uint64(f.SizeBytes)
		}
	}
	if found.files == 0 && items[0].Item.IsNotDigitised() {
		return errNotDigitised(items[0].ID)
	}
	if found.files == 0 {
		return fmt.Errorf("only the catalogue entry of item %s is registered, without files: %w", items[0].ID, rpc.ErrState)
	}
	slices.Sort(found.records)
	found.records = slices.Compact(found.records)
	r, err := s.begin(ctx, &nodepb.RestoreRequest{}, g, found, s.ledger.State().Size())
	if err != nil {
		return err
	}
	start := &nodepb.ItemsStart{Restore: hex.EncodeToString(r.GetId()), Files: found.files, SizeBytes: found.sizeBytes}
	if err := stream.Send(&nodepb.GetItemsReply{Part: &nodepb.GetItemsReply_Start{Start: start}}); err != nil {
		return err
	}
	defer s.repos.Urgent.Begin()()
	positions := positionsIn(named, req)
	for len(items) > 0 {
		n := 1
		for n < len(items) && items[n].ID.Record == items[0].ID.Record {
			n++
		}
		if err := s.sendItems(stream, items[:n], positions); err != nil {
			if ctx.Err() == nil && isFailure(err) {
				s.refund(ctx, r)
			}
			return err
		}
		items = items[n:]
	}
	return s.endItems(r, g, found.payload)
}

func errNotDigitised(id item.ID) error {
	return message.New("use.not_digitised", "item", id.String()).Wrap(rpc.ErrState)
}

// partFile names a file of an item or of a scan.
type partFile struct {
	part item.ID
	path string
}

// positionsIn returns the places of the files of those items that go out in several parts.
func positionsIn(items []*itemlist.Current, req *nodepb.GetItemsRequest) map[partFile]int {
	positions := map[partFile]int{}
	for _, c := range items {
		if req.GetAsRegistered() || len(c.Renditions.Present()) == 1 {
			continue
		}
		for _, p := range c.Renditions.Pages() {
			positions[partFile{p.Part.ID, p.FullPath()}] = p.Position
		}
	}
	return positions
}

// sendItems sends items of one record.
func (s *Service) sendItems(stream nodepb.Items_GetServer, items []*itemlist.Entry, positions map[partFile]int) (err error) {
	files, err := s.lists.OpenPayload(stream.Context(), items[0].Record)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, files.Close()) }()
	for _, e := range items {
		start := &nodepb.ItemStart{}
		if start.Item, err = s.itemView(e); err != nil {
			return err
		}
		for _, f := range start.GetItem().GetFiles() {
			f.Position = uint32(positions[partFile{e.ID, f.GetPath()}])
		}
		if start.Proof, err = s.proofIfPublished(e); err != nil {
			return err
		}
		if err := stream.Send(&nodepb.GetItemsReply{Part: &nodepb.GetItemsReply_Item{Item: start}}); err != nil {
			return err
		}
		for _, f := range e.Item.Files {
			if err := sendFile(stream, files, f); err != nil {
				return fmt.Errorf("item %s: %w", e.ID, err)
			}
		}
	}
	return nil
}

// sendFile reads a file twice: nothing is sent of one that differs from its registered digests.
func sendFile(stream nodepb.Items_GetServer, files *itemlist.Payload, f item.File) error {
	content, err := files.Open(f)
	if err != nil {
		return err
	}
	defer content.Close()
	pair := digest.NewPair()
	if _, err := io.Copy(pair, io.NewSectionReader(content, 0, f.SizeBytes)); err != nil {
		return fmt.Errorf("%s: %w", f.FullPath(), filestore.Unreadable(err))
	}
	if sha256, sm3 := pair.Sums(); sha256.Hex() != f.SHA256 || sm3.Hex() != f.SM3 {
		return fmt.Errorf("%s: %w", f.FullPath(), digest.ErrMismatch)
	}
	if err := stream.Send(&nodepb.GetItemsReply{Part: &nodepb.GetItemsReply_File{File: itemlist.ViewFile(f)}}); err != nil {
		return err
	}
	for offset := int64(0); offset < f.SizeBytes; offset += storage.RestorePiece {
		piece := make([]byte, min(storage.RestorePiece, f.SizeBytes-offset)) // the stream may keep it
		if n, err := content.ReadAt(piece, offset); n < len(piece) {
			return fmt.Errorf("%s: %w", f.FullPath(), filestore.Unreadable(err))
		}
		if err := stream.Send(&nodepb.GetItemsReply{Part: &nodepb.GetItemsReply_Data{Data: piece}}); err != nil {
			return err
		}
	}
	return nil
}

// endItems registers that all was sent. A browser cannot say what it has saved.
func (s *Service) endItems(r *registrypb.Restore, g *grant, sent payload) (err error) {
	result := message.New("note.sent", "files", fmt.Sprint(sent.files), "bytes", fmt.Sprint(sent.sizeBytes)).Text
	r.EndedAtMillis = time.Now().UnixMilli()
	r.Outcome, err = s.keys.SealHidden(s.ledger.State(), keyring.Hidden{Fields: map[string]string{
		ledger.EventBy: g.by, ledger.EventNote: result + ": " + g.note, sealedResult: result,
	}})
	if err != nil {
		return err
	}
	return s.outbox.Restore(r)
}
