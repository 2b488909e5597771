package recipient

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/nodepb"
)

// Take takes a node's next reply. What the start and the end of a restore say is for the caller.
func (r *Recipient) Take(m *nodepb.RestoreReply) (err error) {
	switch part := m.GetPart().(type) {
	case *nodepb.RestoreReply_Start:
		r.rows, r.Items = nil, 0 // each connection brings all of them
	case *nodepb.RestoreReply_Row:
		err = r.addRow(part.Row)
	case *nodepb.RestoreReply_End: // a file can still be asked for again
		err = r.noteAll(r.early.flush())
	case *nodepb.RestoreReply_File:
		err = r.nextFile(part.File)
	case *nodepb.RestoreReply_Data:
		_, err = r.Write(part.Data)
	case *nodepb.RestoreReply_Missing:
		x := part.Missing
		err = r.Missing(Gap{Number: x.GetNumber(), Path: x.GetPath(), Why: x.GetWhy(), Reason: x.GetReason(), Ask: append([]string{}, x.GetAsk()...)})
	default:
		err = errors.New("the node sent a part this build does not know: upgrade this program")
	}
	return err
}

func (r *Recipient) nextFile(f *nodepb.RestoredFile) error {
	it := Item{Number: f.GetNumber(), Path: f.GetPath(), SizeBytes: int64(f.GetSizeBytes()), Offset: int64(f.GetOffset()),
		Mode: fs.FileMode(f.GetMode()), ModifiedAt: time.UnixMilli(f.GetModifiedAtMillis())}
	it.replaced = new([]Replacement)
	for _, x := range f.GetReplaced() {
		*it.replaced = append(*it.replaced, Replacement{Number: it.Number, Path: path.Join(it.Path, x.GetMember()), Item: x.GetItem(), By: x.GetBy()})
	}

	var err error
	if len(f.GetSha256())+len(f.GetSm3()) > 0 {
		if it.SHA256, err = digest.FromBytes(digest.SHA256, f.GetSha256()); err == nil {
			it.SM3, err = digest.FromBytes(digest.SM3, f.GetSm3())
		}
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNode, err)
	}
	return r.Next(it)
}
