package transfer

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"time"

	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/life"
	"dengbei/registry/papers/form"
	"dengbei/registry/registrypb"
)

// Layouts of an export.
const (
	layoutTree = "dat93"
	layoutBag  = "bag"
)

const maxNamedOmissions = 1000

// CheckExport refuses a request for [Server.Export] before a second officer is asked to approve it.
func (s *Service) CheckExport(ctx context.Context, req *nodepb.ExportTransferRequest) error {
	_, err := s.exportable(ctx, req)
	return err
}

func (s *Service) exportable(ctx context.Context, req *nodepb.ExportTransferRequest) (*registrypb.Transfer, error) {
	x, err := s.find(ctx, req.GetId())
	switch {
	case err != nil:
		return nil, err
	case req.GetLayout() != layoutTree && req.GetLayout() != layoutBag:
		return nil, fmt.Errorf("layout %.20q: want %s or %s: %w", req.GetLayout(), layoutTree, layoutBag, rpc.ErrInvalid)
	case stateOf(x) != registry.TransferComplete:
		return nil, message.New("transfer.not_in_custody").Wrap(registry.ErrTransferState)
	}
	return x, nil
}

// export is one run of [Server.Export].
type export struct {
	*Service
	x           *registrypb.Transfer
	records     []exported
	scans       map[uint64]*registrypb.Record // with renditions of their items, by position
	conversions map[item.ID][]*itemlist.Current
	before      uint64 // size of the log when it began
	omitted     []string
	tree        *tree
}

// exported is a record that is given out.
type exported struct {
	*registrypb.Record
	in *registrypb.TransferredRecord
}

// lacks reports what was not transferred of a superseded record: its other items, and the catalogue that describes them too.
func (rec exported) lacks(c *itemlist.Current) bool {
	return isPart(rec.in) && c.Item.Accompanying || !takes(rec.in, c.ID.Ordinal)
}

// Export implements [nodepb.CustodyServer].
func (s Server) Export(req *nodepb.ExportTransferRequest, stream nodepb.Custody_ExportServer) error {
	ctx := stream.Context()
	x, err := s.exportable(ctx, req)
	if err != nil {
		return err
	}
	u, err := s.c.Ledger.State().Unit(x.GetUnit())
	if err != nil {
		return err
	}
	sum := sha256.New()
	out := bufio.NewWriterSize(io.MultiWriter(sum, sender{stream}), storage.RestorePiece)
	e := &export{Service: s.Service, x: x, tree: newTree(out, fmt.Sprintf("transfer-%x", x.GetId()), req.GetLayout() == layoutBag, time.Now())}
	e.conversions = map[item.ID][]*itemlist.Current{}
	e.scans, e.before = map[uint64]*registrypb.Record{}, s.c.Ledger.State().Size()
	e.tree.unit, e.tree.fonds = s.summary(x).GetUnitName(), u.GetFonds()
	_, e.tree.declared = s.Stated(x)
	positions, err := e.plan(ctx)
	if err != nil {
		return err
	}
	return s.c.Retrieval.GiveOut(ctx, positions,
		message.New("note.transfer_export", "id", fmt.Sprintf("%x", x.GetId())).Text, func(restore string) (files, sizeBytes uint64, err error) {
			if err := stream.Send(&nodepb.ExportTransferReply{Part: &nodepb.ExportTransferReply_Restore{Restore: restore}}); err != nil {
				return 0, 0, err
			}
			if err := e.write(ctx); err != nil {
				return 0, 0, err
			}
			if err := out.Flush(); err != nil {
				return 0, 0, err
			}
			end := &nodepb.ExportTransferEnd{Sha256: sum.Sum(nil), Items: uint64(len(e.tree.entries)), Omitted: e.omitted[:min(len(e.omitted), maxNamedOmissions)]}
			return uint64(len(e.tree.files)), uint64(e.tree.sizeBytes), stream.Send(&nodepb.ExportTransferReply{Part: &nodepb.ExportTransferReply_End{End: end}})
		})
}

// sender writes to the stream of an export.
type sender struct{ stream nodepb.Custody_ExportServer }

func (s sender) Write(b []byte) (int, error) {
	for piece := range slices.Chunk(b, storage.RestorePiece) { // the stream may keep it
		if err := s.stream.Send(&nodepb.ExportTransferReply{Part: &nodepb.ExportTransferReply_Data{Data: slices.Clone(piece)}}); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

// plan finds the records that are given out and the archival codes of their items. A trade secret is for its unit alone, whoever has custody.
func (e *export) plan(ctx context.Context) (positions []uint64, _ error) {
	items := 0
	for _, in := range e.x.GetRecords() {
		rec, err := e.c.Ledger.State().RecordBySeq(in.GetSeq())
		if err != nil {
			return nil, err
		}
		if storage.NotDestroyed(rec) != nil || registry.StateOf(rec) == life.Cancelled {
			e.omitted = append(e.omitted, rec.GetNumber())
			continue
		}
		hidden, err := e.c.Keys.OpenRecord(rec)
		if err != nil {
			return nil, err
		}
		if !visibility.Exportable(visibility.In(rec).Labelled(hidden.Fields[keyring.SealedLabel])) {
			e.omitted = append(e.omitted, rec.GetNumber())
			continue
		}
		sharing, err := e.c.Lists.Sharing(ctx, rec)
		if err != nil {
			return nil, err
		}
		if err := e.findConversions(ctx, rec); err != nil {
			return nil, err
		}
		out := exported{rec, in}
		err = e.c.Lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
			if out.lacks(c) || out.omits(sharing, c) {
				return nil
			}
			if replaced, _ := c.Replaced(); isEntry(c.Description) && (!replaced || c.Of == nil) {
				e.tree.announce(c.ID, c.Description)
				items++
			}
			for _, scan := range c.Renditions.Scans() {
				e.scans[scan.Record.GetSeq()] = scan.Record
			}
			for _, conversion := range e.conversions[c.ID] {
				e.scans[conversion.Record.GetSeq()] = conversion.Record
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		e.records, positions = append(e.records, out), append(positions, rec.GetSeq())
	}
	if items == 0 {
		return nil, message.New("transfer.no_files").Wrap(registry.ErrTransferState)
	}
	return slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(positions, maps.Keys(e.scans))))), nil
}

// omits reports an item that is destroyed or withdrawn, is a trade secret, shares a file with one, or has a new scan that cannot be read.
func (rec exported) omits(sharing itemlist.Sharing, c *itemlist.Current) bool {
	shared := sharing.MayLeave(c.ID, c.Item.Files, func(_ item.ID, other itemlist.Holder) error {
		if !visibility.Exportable(visibility.Item{Restricted: other.Restricted, TradeSecret: other.TradeSecret}) {
			return rpc.ErrDenied
		}
		return nil
	})
	secret := slices.ContainsFunc(c.Renditions, func(r itemlist.Rendition) bool {
		return !visibility.Exportable(visibility.Of(r.Record, r.ID.Ordinal, r.Item))
	})
	withdrawn := isPart(rec.in) && !c.InForce()
	return secret || withdrawn || shared != nil || c.Disposed() || c.Unread != nil
}

func (e *export) write(ctx context.Context) error {
	for _, rec := range e.records {
		if err := e.writeRecord(ctx, rec); err != nil {
			return message.New("about.record", "record", rec.GetNumber()).Wrap(err)
		}
	}
	if err := e.writeScanCertificates(); err != nil {
		return err
	}
	page, err := e.renderForm(ctx, e.x, form.Languages()[0], "all")
	if err != nil {
		return err
	}
	if err := e.tree.other("移交与接收登记表.html", page.GetPage()); err != nil {
		return err
	}
	if err := e.tree.other("移交签署内容.txt", registry.TransferStatement(e.x)); err != nil {
		return err
	}
	if err := e.tree.other("移交签名.txt", e.signatures()); err != nil {
		return err
	}
	return e.tree.finish(e.omitted)
}

// signatures lets the archive check the statement without a node.
func (e *export) signatures() []byte {
	hidden, _ := e.c.Keys.OpenHidden(opinionStep(e.x).GetSealed()) // without the seed, only the reason cannot be checked
	return registry.Lines("dengbei/transfer-signatures/v1", [][2]string{
		{"unit-key", fmt.Sprintf("%x", e.x.GetUnitKey())}, {"unit-signature", fmt.Sprintf("%x", lastStep(e.x, registry.TransferSigned).GetUnitSignature())},
		{"authority-key", e.x.GetVkey()}, {"authority-signature", lastStep(e.x, registry.TransferComplete).GetSignature()},
		{"reason-seed", fmt.Sprintf("%x", hidden.Seed)},
	}...)
}

func contentsOf(ctx context.Context, bag *storedbag.RegisteredBag) (*storedbag.Contents, error) {
	return bag.Contents(ctx, func(node *repository.Node) io.Reader { return restore.OpenNode(ctx, bag.Check.Repo, node) })
}

func (e *export) writeRecord(ctx context.Context, rec exported) (err error) {
	if rec.Record, err = e.c.Ledger.State().RecordBySeq(rec.GetSeq()); err != nil { // it may be blocked by now
		return err
	}
	payload, err := e.c.Lists.OpenPayload(ctx, rec.Record)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, payload.Close()) }()
	open := func(f item.File) (io.ReadCloser, error) { return payload.Open(f) }
	differs, err := recordinfo.ConversionDiffers(e.c.Ledger.State(), rec.GetSeq())
	if err != nil {
		return err
	}
	sharing, err := e.c.Lists.Sharing(ctx, rec.Record)
	if err != nil {
		return err
	}
	listed := map[string]bool{}
	err = e.c.Lists.EachCurrent(ctx, rec.Record, func(c *itemlist.Current) error {
		c = c.Before(e.before) // the restore is registered without later scans
		id, it := c.ID, c.Description
		for _, f := range c.Item.Files {
			listed[cmp.Or(f.Container, f.Path)] = true
		}
		if rec.lacks(c) {
			return nil
		}
		if rec.omits(sharing, c) {
			e.omitted = append(e.omitted, id.String())
			return nil
		}
		if replaced, _ := c.Replaced(); replaced && c.Of != nil { // a conversion that was transferred as a record of its own
			return e.writeConversion(ctx, c)
		}
		noteArchived(it, rec.Record)
		if !it.Accompanying && !c.InForce() { // its later version needs a transfer of its own
			it.Metadata = append(it.Metadata, item.Element{Name: "已被更正替代", Value: rec.GetEnded().GetSuccessor()})
		}
		if differs {
			it.Metadata = append(it.Metadata, item.Element{Name: "转换比对", Value: rpc.ConversionDiffersMark})
		}
		return e.writeItem(ctx, c, OpeningOf(it, rec.in.GetOpening()), payload)
	})
	if err != nil {
		return err
	}
	if err := e.writeUnlisted(ctx, rec, listed, open); err != nil {
		return err
	}
	history, err := e.history(rec.Record)
	if err != nil {
		return err
	}
	certificate, _, err := certificates.CertificateOf(e.c.Ledger.State(), e.c.Keys, rec.Record)
	if err != nil {
		return err
	}
	if err := e.tree.other(path.Join(rec.GetNumber(), "事件记录.xml"), history); err != nil {
		return err
	}
	return e.tree.other(path.Join(rec.GetNumber(), "登记证明.txt"), certificate)
}

// noteArchived gives a case the day on which the centre received it, unless it says when it was archived. Whoever inspects the export would
// else count from the day of the export.
func noteArchived(it *item.Item, rec *registrypb.Record) {
	has := func(name string) bool {
		return slices.ContainsFunc(it.Metadata, func(e item.Element) bool { return e.Name == name })
	}
	if has("办结时间") && !has("归档时间") {
		it.Metadata = append(it.Metadata, item.Element{Name: "归档时间", Value: intake.BaggingDate(time.UnixMilli(rec.GetReceivedAtMillis()))})
	}
}

// writeUnlisted adds what belongs to no item: the record's own description, and files such as the unit's catalogue.
func (e *export) writeUnlisted(ctx context.Context, rec exported, listed map[string]bool, open opener) error {
	bag, err := e.c.Repositories.OpenReadableBag(ctx, rec.Record)
	if err != nil {
		return err
	}
	contents, err := contentsOf(ctx, bag)
	if err != nil {
		return err
	}
	for _, f := range contents.Record.Files {
		if !listed[f.Path] && !isPart(rec.in) {
			if err := e.tree.accompanying(rec.GetNumber(), item.File{Path: f.Path, SizeBytes: f.SizeBytes, SHA256: f.SHA256.Hex(), SM3: f.SM3.Hex()}, open); err != nil {
				return err
			}
		}
	}
	var about document
	about.group("登记信息", append([]intake.Element{{Name: "登记号", Value: rec.GetNumber()}, {Name: "登记题名", Value: contents.Record.Title}}, contents.Record.Metadata...)...)
	return e.tree.other(path.Join(rec.GetNumber(), "登记信息.xml"), about.bytes())
}

// OpeningOf returns the opinion on an item: that of the transfer, unless the item's own description is stricter.
func OpeningOf(it *item.Item, transferred string) string {
	own := delivery.Item{}
	for _, e := range it.Metadata {
		own.Metadata = append(own.Metadata, intake.Element(e))
	}
	if it.Restricted || own.Fields().Opening == intake.OpeningControlled {
		return intake.OpeningControlled
	}
	return cmp.Or(transferred, it.Opening)
}
