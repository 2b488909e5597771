package offline

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/restored"
	"dengbei/replication/carrier"
)

// itemOrders counts the orders that have destroyed items of a record.
func itemOrders(rec *registrypb.Record) (n int) {
	for _, v := range rec.GetItemVerdicts() {
		if v.GetDestroyedAtMillis() != 0 {
			n++
		}
	}
	return n
}

// folderOf returns a record's folder in the payload. It has another name after each destruction of items, so that a list can delete the old one.
func folderOf(rec *registrypb.Record, orders int) string {
	return strings.TrimSuffix(fmt.Sprint(carrier.Records, shard(rec), rec.GetNumber(), ".", orders), ".0")
}

// names gives the paths of one bag names that Windows, exFAT, a tape and a disc all take.
type names struct {
	chosen map[string]string
	taken  map[string]bool // in upper case
}

const (
	maxJolietName    = 100 // in UTF-16 units
	maxRockRidgeName = 253 // in bytes; Linux cuts a longer one when it reads the disc, which xorriso's reading does not show
)

// isKept reports whether every medium gives a name back as it was written. LTFS composes characters (NFC) and has names in XML, which
// lacks U+FFFE and U+FFFF; Joliet has nothing above them.
func isKept(name string) bool {
	return len(intake.PathWarnings(name)) == 0 && len(name) <= maxRockRidgeName && utf8.RuneCountInString(name) <= maxJolietName &&
		norm.NFC.IsNormalString(name) && !strings.ContainsFunc(name, func(r rune) bool { return r == ';' || r == '\\' || r >= 0xFFFE })
}

func (n names) of(registered string) string {
	if known, ok := n.chosen[registered]; ok || registered == "." {
		return known
	}
	dir, name := n.of(path.Dir(registered)), path.Base(registered)
	candidates := append([]string{name}, restored.SafeNames(name)...)
	if !isKept(name) {
		candidates = candidates[1:]
	}
	for _, candidate := range candidates {
		if name = path.Join(dir, candidate); !n.taken[strings.ToUpper(name)] {
			break
		}
	}
	n.chosen[registered], n.taken[strings.ToUpper(name)] = name, true
	return name
}

// readable is a record on its way to a medium.
type readable struct {
	rec   *registrypb.Record
	bag   *storedbag.RegisteredBag
	names names
	files []bagFile

	remnants    itemlist.Remnants
	memberNames names
}

type bagFile struct {
	path      string // as registered
	sizeBytes int64
	node      *repository.Node
	sum       digest.Digest // zero for a tag file

	member *item.File // in place of path, node and sum: it is taken out of a container that stays off the set
}

// placeOf returns where the set has a file of an item, in its record's folder. It is empty for a remnant.
func (r *readable) placeOf(f item.File) string {
	stored := itemlist.PathInBag(f)
	switch {
	case !r.remnants.Files[stored]:
		return "bag/" + r.names.of(stored)
	case slices.Contains(r.remnants.Members[stored], f):
		return "members/" + r.memberNames.of(f.FullPath())
	}
	return ""
}

func (m *medium) openReadable(ctx context.Context, rec *registrypb.Record) (r *readable, err error) {
	r = &readable{rec: rec, names: names{map[string]string{}, map[string]bool{}}}
	r.memberNames = names{map[string]string{}, map[string]bool{}}
	if r.bag, err = m.c.Repositories.OpenBag(ctx, rec); err != nil {
		return nil, err
	}
	sums := map[string]digest.Digest{}
	if err := r.bag.Each(ctx, digest.SHA256, func(_ []byte, sum digest.Digest, path string) { sums[path] = sum }); err != nil {
		return nil, filestore.Unreadable(err)
	}
	destroyed, err := r.bag.Destroyed(ctx)
	if err != nil {
		return nil, err
	}
	if r.remnants, err = m.c.Lists.Remnants(ctx, rec); err != nil {
		return nil, err
	}
	err = restore.Walk(ctx, r.bag.Check.Repo, r.bag.Root, func(name string, node *repository.Node, err error) error {
		if name = strings.TrimPrefix(name, "/"); err == nil && node.Type == repository.TypeFile && !r.remnants.Files[name] {
			r.files = append(r.files, bagFile{path: name, sizeBytes: int64(node.SizeBytes), node: node, sum: sums[name]})
			r.names.of(name)
			delete(sums, name)
		}
		return err
	})
	if err != nil {
		return nil, filestore.Unreadable(err)
	}
	if maps.DeleteFunc(sums, func(name string, _ digest.Digest) bool { return destroyed[name] || r.remnants.Files[name] }); len(sums) > 0 {
		return nil, fmt.Errorf("%d files are missing: %w", len(sums), rpc.ErrLost)
	}

	for _, container := range slices.Sorted(maps.Keys(r.remnants.Members)) {
		for _, f := range r.remnants.Members[container] {
			r.files = append(r.files, bagFile{sizeBytes: f.SizeBytes, member: &f})
		}
	}
	return r, nil
}

// papersOf returns what each medium with a part of the record has beside the bag's files.
func (m *medium) papersOf(ctx context.Context, r *readable, view *recordView) ([]intake.TagFile, error) {
	certificate, archive, err := m.proofs(ctx, r.rec, true)
	if err != nil {
		return nil, err
	}
	var html bytes.Buffer
	if err := pages().ExecuteTemplate(&html, "record", view); err != nil {
		return nil, err
	}
	papers, err := m.laterPapers(ctx, r.rec)
	var renamed []restored.Rename
	for _, f := range r.files {
		if f.member != nil {
			continue
		}
		if name := r.names.of(f.path); name != f.path {
			renamed = append(renamed, restored.Rename{Path: name, Registered: f.path})
		}
	}
	if len(renamed) > 0 {
		papers = append(papers, intake.TagFile{Name: "bag/" + restored.MappingFile, Content: restored.FormatMapping(renamed)})
	}
	return append(papers, []intake.TagFile{{Name: "certificate.txt", Content: certificate}, {Name: "proofs.tar.gz", Content: archive},
		{Name: "index.html", Content: html.Bytes()}}...), err
}

// addReadable is [medium.addRecord] for a readable set. Only a record that is larger than a medium is cut.
func (m *medium) addReadable(ctx context.Context, rec *registrypb.Record, first uint64) (end uint64, _ error) {
	if err := m.c.Retrieval.NoneWithheld(ctx, rec); err != nil {
		return 0, err
	}
	r, err := m.openReadable(ctx, rec)
	if err != nil {
		return 0, err
	}
	view, err := m.describe(ctx, r)
	switch {
	case err != nil:
		return 0, err
	case view.tradeSecret && !m.tradeSecrets:
		return 0, errTradeSecret
	case !view.tradeSecret && m.tradeSecrets:
		return 0, errOtherRun
	}
	if view.ConversionDiffers, err = recordinfo.ConversionDiffers(m.c.Ledger.State(), rec.GetSeq()); err != nil {
		return 0, err
	}
	papers, err := m.papersOf(ctx, r, view)
	if err != nil {
		return 0, err
	}
	fixed := m.disc() || m.capacity == int64(m.GetCapacityBytes()) // else the next drive may have more room
	files, needed := r.files[min(first, uint64(len(r.files)-1)):], m.costOf(papers)
	for _, f := range files {
		if needed += m.cost(f.sizeBytes); m.costOf(papers)+m.cost(f.sizeBytes) > m.emptyRoom && fixed {
			return 0, errTooLarge
		}
	}
	if needed > m.emptyRoom {
		needed = m.costOf(papers) + m.cost(files[0].sizeBytes)
	}
	if err := m.reserve(needed); err != nil {
		return 0, err
	}
	folder := "data/" + folderOf(rec, itemOrders(rec)) + "/"
	err = m.put(folder, papers...)
	for i := 0; i < len(files) && err == nil; i++ {
		if err = m.reserve(m.cost(files[i].sizeBytes)); err == nil {
			err = m.addFile(ctx, r, folder, files[i])
		} else if errors.Is(err, errNoRoom) && i > 0 {
			end = first + uint64(i)
		}
	}
	if err != nil && end == 0 {
		return 0, cmp.Or(m.w.Discard(folder), err)
	}
	return end, m.list(indexRow{
		Number: view.Number, Title: view.Title, Unit: view.Unit, Href: folder + "index.html", Partial: first > 0 || end > 0,
		ConversionDiffers: view.ConversionDiffers, Incomplete: len(view.Caveats) > 0, Restricted: view.Restricted,
	})
}

func (m *medium) addFile(ctx context.Context, r *readable, folder string, f bagFile) error {
	if f.member != nil {
		return m.addMember(ctx, r, folder, *f.member)
	}

	sum, err := m.stream(folder+"bag/"+r.names.of(f.path), func(w io.Writer) error { return r.bag.Check.Dump(ctx, f.node, w) })
	if err == nil && strings.HasPrefix(f.path, storedbag.PayloadDir) && sum != f.sum {
		err = fmt.Errorf("a file differs from the certificate: %w", rpc.ErrLost)
	}
	return err
}

func (m *medium) addMember(ctx context.Context, r *readable, folder string, f item.File) error {
	payload, err := m.c.Lists.OpenPayload(ctx, r.rec)
	if err != nil {
		return err
	}
	defer payload.Close()
	content, err := payload.Open(f)
	if err != nil {
		return err
	}
	defer content.Close()

	sum, err := m.stream(folder+r.placeOf(f), func(w io.Writer) error {
		_, err := io.Copy(w, content)
		return err
	})
	if err == nil && sum.Hex() != f.SHA256 {
		err = fmt.Errorf("a file differs from its item's proof: %w", rpc.ErrLost)
	}
	return err
}
