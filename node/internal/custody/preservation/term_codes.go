package preservation

import (
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/registry/delivery"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/transfer"
	"dengbei/registry/typed"
)

// Releases up to 0.5 took any number under 保管期限 for years, and certified it so. Only a record's files still tell 1 from 1年.

// termRules is the version of the rules by which terms are read. Raising it has the terms of every record read again.
const termRules = 2

// mayBeCode reports years that would be ambiguous as a bare number.
func mayBeCode(years int) bool {
	return years > 0 && typed.StatedTerm(strconv.Itoa(years)) == typed.Ambiguous
}

// mayHaveTermCodes reports, without reading its files, whether a record's registered terms can come from codes. An import's plan answers
// that for its records.
func mayHaveTermCodes(rec *registrypb.Record, hidden keyring.Hidden) bool {
	suspect := mayBeCode(records.SealedTerms(hidden).Retention)
	switch {
	case suspect && hidden.Fields[keyring.SealedConverts] != "": // it has the years that its original was registered with
		return true
	case hidden.Fields[keyring.SealedByItem] == keyring.TermsWithoutCodes, rec.GetImport() != nil:
		return false
	}
	return suspect || hidden.Fields[keyring.SealedPackage] != ""
}

// hasTermCodes reports whether a record was registered with years that an ambiguous number gave.
func (s *Service) hasTermCodes(ctx context.Context, rec *registrypb.Record) (bool, error) {
	hidden, err := s.keys.OpenRecord(rec)
	if err != nil || !mayHaveTermCodes(rec, hidden) {
		return false, err
	}
	k, err := s.openFiles(ctx, rec)
	if err != nil {
		return false, err
	}
	found, err := k.statesTermCode(ctx)
	if err != nil || found || hidden.Fields[keyring.SealedConverts] == "" {
		return found, err
	}

	original, err := s.ledger.State().RecordByNumber(hidden.Fields[keyring.SealedConverts])
	if err != nil {
		return false, err
	}
	if storage.NotDestroyed(original) != nil || original.GetSeq() >= rec.GetSeq() { // nobody can tell any more
		return true, nil
	}
	return s.hasTermCodes(ctx, original)
}

// statesTermCode reports whether the record or one of its items has a code as its term.
func (k *kept) statesTermCode(ctx context.Context) (found bool, _ error) {
	visit := func(it *delivery.Item) error {
		found = found || it.Fields().TermCode
		return nil
	}

	r := &k.record
	if found = (&delivery.Item{Metadata: r.Metadata}).Fields().TermCode; found || r.Form == "" {
		return found, nil
	}
	tree := delivery.Tree{Files: r.Files, Open: func(path string) (io.ReadCloser, error) { return k.Open(0, path) }}
	_, err := delivery.Read(ctx, tree, delivery.Options{Form: r.Form, Columns: delivery.Columns(r.Metadata), Basic: r.BasicCatalogue, Skim: true, Listed: true, Item: visit})
	if err != nil || found || !strings.HasPrefix(r.Form, delivery.FormTransfer) {
		return found, err
	}

	err = visitPackedCatalogue(ctx, tree, visit)
	return found, err
}

// visitPackedCatalogue reads the unit's own catalogue, which `dengbei pack` puts among a transfer package's other files. The package's
// XML may have its codes as years.
func visitPackedCatalogue(ctx context.Context, tree delivery.Tree, visit func(*delivery.Item) error) error {
	inside, container, err := delivery.Inside(ctx, tree, delivery.FormTransfer)
	if err != nil {
		return err
	}
	defer container.Close()
	if len(inside.Files) > 0 {
		tree = inside
	}

	folder := topFolder(tree) + transfer.OtherFolder + "/"
	others := delivery.Tree{Open: func(path string) (io.ReadCloser, error) { return tree.Open(folder + path) }}
	for _, f := range tree.Files {
		if path, ok := strings.CutPrefix(f.Path, folder); ok {
			f.Path = path
			others.Files = append(others.Files, f)
		}
	}
	if len(others.Files) == 0 {
		return nil
	}

	_, err = delivery.Read(ctx, others, delivery.Options{Form: delivery.FormCatalogue, Skim: true, Listed: true, Item: visit})
	return err
}

// topFolder returns the folders around a whole package, as a ZIP file has one, with a final slash.
func topFolder(tree delivery.Tree) string {
	if len(tree.Files) == 0 {
		return ""
	}

	// The files are sorted, so what the first and the last share, all do.
	top, _ := path.Split(tree.Files[0].Path)
	for !strings.HasPrefix(tree.Files[len(tree.Files)-1].Path, top) {
		top, _ = path.Split(strings.TrimSuffix(top, "/"))
	}
	return top
}

// trustedYears returns the term of an item as [yearsOf] does, but 0 if it may come from a code and no officer has corrected it.
func trustedYears(it *item.Item, recordHasCodes func() (bool, error)) (int, error) {
	years := yearsOf(it)
	corrected := slices.ContainsFunc(it.Revisions(), func(r item.Revision) bool { return r.Before.Retention != it.Retention })
	if corrected || !mayBeCode(years) {
		return years, nil
	}

	found, err := recordHasCodes()
	if found || errors.Is(err, rpc.ErrLost) {
		return 0, nil
	}
	return years, err
}
