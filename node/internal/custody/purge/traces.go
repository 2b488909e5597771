package purge

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"path"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

const (
	// sealedSharing is the field of an order's sealed values that holds a [sharing], as JSON.
	sealedSharing = "sharing"

	maxSharing = 1000 // of each kind of link; they are sealed into one command
	// catalogueWait is how long after its approval a purge waits for a catalogue that is being filled.
	catalogueWait = 2 * time.Minute
)

// Links between a purged record and another, the closest first. They are public: add, never rename.
const (
	linkFiles      = "files"
	linkConversion = "conversion"
	linkAmendment  = "amendment"
	linkSeries     = "series"
	linkSubmission = "submission"
)

// sharing is the other records and repositories of the centre that may have a purged record's content.
type sharing struct {
	Links      map[string]string `json:"links"`      // by registration number
	Uncompared int               `json:"uncompared"` // records
	Unread     bool              `json:"unread"`     // the purged record's own files
	Damaged    []string          `json:"damaged"`    // repositories that could not be rewritten
	Unsearched []string          `json:"unsearched"` // repositories with records that could not be read
	Traced     bool              `json:"traced"`     // the order says if the record's packs were not all found
}

func (x *sharing) add(link, number string) {
	switch {
	case number == "" || x.Links[number] != "":
	case len(x.Links) < maxSharing:
		x.Links[number] = link
	default:
		x.Uncompared++
	}
}

// sealSharing finds the records that share a record's content, and seals them with the damaged repositories for its order.
func (s *Service) sealSharing(ctx context.Context, p *registrypb.Purge, rec *registrypb.Record, damaged []string) (_ []byte, err error) {
	x := &sharing{Links: map[string]string{}, Damaged: damaged, Traced: true}
	if err := s.c.Records.AwaitCatalogue(ctx, s.c.Ledger.State().Size()); err != nil {
		return nil, err
	}
	due, err := s.c.Catalogue.Unlisted(ctx, time.Now(), 1)
	if err != nil {
		return nil, err
	}
	if len(due) > 0 && s.c.Ledger.Now().Sub(time.UnixMilli(p.GetApprovedAtMillis())).Abs() < catalogueWait {
		return nil, fmt.Errorf("%w for the catalogue to list the files of other records", errWaits)
	}
	unread, err := s.c.Files.Uncompared(ctx, rec.GetSeq(), math.MaxInt32)
	if err != nil {
		return nil, err
	}
	x.Uncompared = len(unread)
	if err := s.addLinked(ctx, x, rec); errors.Is(err, registry.ErrRebuilding) {
		return nil, fmt.Errorf("%w for the catalogue: %w", errWaits, err)
	} else if err != nil {
		return nil, err
	}
	if x.Unread && storage.NotDestroyed(rec) == nil {
		unread = append(unread, rec)
	}
	for _, r := range unread {
		if !slices.Contains(x.Unsearched, r.GetRepository()) {
			x.Unsearched = append(x.Unsearched, r.GetRepository())
		}
	}
	delete(x.Links, rec.GetNumber())
	for _, r := range s.c.Ledger.State().Lineage().Remainders(rec) { // the report names them as what they are
		delete(x.Links, r.GetNumber())
	}
	text, err := json.Marshal(x)
	if err != nil {
		return nil, err
	}
	return s.c.Keys.SealHidden(s.c.Ledger.State(), keyring.Hidden{Fields: map[string]string{sealedSharing: string(text)}})
}

func (s *Service) addLinked(ctx context.Context, x *sharing, rec *registrypb.Record) error {
	state := s.c.Ledger.State()
	add := func(link string, others ...*registrypb.Record) {
		for _, other := range others {
			if registry.StateOf(other) != life.Destroyed {
				x.add(link, other.GetNumber())
			}
		}
	}
	same, err := s.c.Files.Sharing(ctx, rec, maxSharing)
	if x.Unread = err != nil; x.Unread && !isGone(rec, err) {
		return err
	}
	for _, seq := range same {
		other, err := state.RecordBySeq(seq)
		if err != nil {
			return err
		}
		add(linkFiles, other)
	}
	hidden, _ := s.c.Keys.OpenHidden(rec.GetContent().GetSealed()) // without its key the link is not known
	addNumber := func(link, number string) {
		if other, _ := state.RecordByNumber(number); other == nil || registry.StateOf(other) != life.Destroyed { // in doubt it is listed
			x.add(link, number)
		}
	}
	addNumber(linkConversion, hidden.Fields[keyring.SealedConverts])
	conversions, _, err := s.c.Catalogue.List(ctx, catalogue.Filter{Converts: rec.GetNumber(), Limit: maxSharing})
	if err != nil {
		return err
	}
	for _, row := range conversions {
		addNumber(linkConversion, row.Number)
	}
	addNumber(linkAmendment, rec.GetContent().GetAmendment().GetNumber())
	addNumber(linkAmendment, rec.GetEnded().GetSuccessor())
	if rec.GetSeries() != "" { // versions share pieces of files; the nearest do most
		const around = 100
		versions, err := state.Versions(rec.GetRegistrant(), rec.GetSeries(), rec.GetVersion()-min(rec.GetVersion(), around), 2*around)
		if err != nil {
			return err
		}
		add(linkSeries, versions...)
	}
	together, err := state.RecordsBySubmission(rec.GetAuthority(), rec.GetSubmission())
	add(linkSubmission, together...)
	return err
}

// isGone reports whether reading a record has failed for good.
func isGone(rec *registrypb.Record, err error) bool {
	return storage.NotDestroyed(rec) != nil || errors.Is(filestore.Unreadable(err), rpc.ErrLost)
}

// quotingTexts returns the access requests, restores, verifications, drill reports and appraisals that name a record and quote a title
// or a file name that goes with it. If its items cannot be read, naming it is enough.
func (s *Service) quotingTexts(ctx context.Context, rec *registrypb.Record) ([]*registrypb.PurgedText, error) {
	if err := s.c.Outbox.Flush(ctx); err != nil { // a request or a restore may still wait there
		return nil, err
	}
	if err := s.c.Repositories.CatchUp(ctx); err != nil {
		return nil, err
	}
	state := s.c.Ledger.State()
	blocked, err := state.RecordBySeq(rec.GetSeq())
	if err != nil {
		return nil, err
	}

	// A text that an earlier purge has left for a spared item names that record.
	lineage, numbers := state.Lineage(), []string{rec.GetNumber()}
	for _, other := range lineage.Related(blocked) {
		if other.GetSeq() < rec.GetSeq() && registry.Blocked(other) {
			numbers = append(numbers, other.GetNumber())
		}
	}
	if err := lineage.Err(); err != nil {
		return nil, err
	}

	title, _, _ := recordinfo.TitleOf(s.c.Keys, rec)
	names := map[string]bool{title: true}
	unread := s.c.Lists.EachCurrent(ctx, rec, func(now *itemlist.Current) error {
		if _, spared, err := state.Spared(registry.Version{Record: blocked, Ordinal: now.ID.Ordinal}); spared || err != nil {
			return err
		}

		it := now.Item
		names[it.Title] = true
		for _, f := range it.Files {
			names[path.Base(f.Path)] = true
		}
		return nil
	})
	delete(names, "")
	quoted := slices.Collect(maps.Keys(names))
	return state.SealedTexts(s.c.Node.Centre, func(sealed [][]byte) bool {
		var text string
		for _, b := range sealed {
			hidden, _ := s.c.Keys.OpenHidden(b) // what no key opens quotes nothing
			text += strings.Join(slices.Collect(maps.Values(hidden.Fields)), "\n")
		}
		isNamed := slices.ContainsFunc(numbers, func(number string) bool { return strings.Contains(text, number) })
		return isNamed && (unread != nil || slices.ContainsFunc(quoted, func(name string) bool { return quotes(text, name) }))
	})
}

// quotes reports whether a text has a name, as it is or inside JSON.
func quotes(text, name string) bool {
	escaped, _ := json.Marshal(name) // a string always encodes
	return strings.Contains(text, name) || strings.Contains(text, string(escaped[1:len(escaped)-1])) ||
		strings.Contains(text, strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(name))
}
