package filelist

import (
	"context"
	"maps"
	"slices"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/storage"
	"dengbei/registry"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// maxWithFile bounds the records that are compared with one case. Only a case whose every file is a common form has more.
const maxWithFile = 50

// RepeatedCase is a case of a submission that its unit has registered with the same files before.
type RepeatedCase struct {
	Record int
	Path   string // of its first file
	Holder Holder
}

// caseFiles has the files of a record's cases, by the case's ID or by its folder in [delivery.FormCases].
type caseFiles map[caseName][]intake.File

type caseName struct{ id, folder string }

// casesIn returns the cases that some files make up. A record's form is not known without reading it, but no other form has such
// folders as an agent gives its cases.
func casesIn(id string, files []intake.File) caseFiles {
	all := caseFiles{}
	for _, f := range files {
		if id != "" {
			all[caseName{id: id}] = append(all[caseName{id: id}], f)
		}
		if folder, _, isInside := strings.Cut(f.Path, "/"); isInside {
			all[caseName{folder: folder}] = append(all[caseName{folder: folder}], f)
		}
	}
	return all
}

// HasCases reports whether [Lists.RepeatedCases] has anything to look for. An amendment, a conversion or a version repeats on purpose.
func HasCases(sub *intake.Submission) bool {
	return slices.ContainsFunc(sub.Records, func(r intake.Record) bool { return hasCases(sub, &r) })
}

func hasCases(sub *intake.Submission, r *intake.Record) bool {
	repeats := r.Amends != "" || r.Converts != "" || sub.Series != ""
	return !repeats && (sub.Case != "" || r.Form == delivery.FormCases)
}

func haveSameContent(a, b []intake.File) bool {
	sums := func(files []intake.File) map[digest.Digest]bool {
		set := map[digest.Digest]bool{}
		for _, f := range files {
			set[f.SHA256] = true
		}
		return set
	}
	return maps.Equal(sums(a), sums(b))
}

// RepeatedCases returns the cases of a submission that are accepted or registered already. caseOf gives the ID of a record's case. The
// error matches [ErrCodesIncomplete] if some may have been missed.
func (f *Lists) RepeatedCases(ctx context.Context, id digest.Digest, sub *intake.Submission, caseOf func(*registrypb.Record) string) (all []RepeatedCase, _ error) {
	if !HasCases(sub) {
		return nil, nil
	}
	search := caseSearch{f: f, unit: sub.Registrant, caseOf: caseOf, read: map[uint64]caseFiles{}}
	if err := search.readUnentered(ctx, id); err != nil {
		return nil, err
	}

	for n := range sub.Records {
		r := &sub.Records[n]
		if !hasCases(sub, r) {
			continue
		}
		for name, files := range casesIn(sub.Case, r.Files) {
			if isFolder := name.folder != ""; isFolder != (r.Form == delivery.FormCases) {
				continue
			}
			holder, err := search.holderOf(ctx, name, files)
			if err != nil {
				return nil, err
			}
			if holder != (Holder{}) {
				all = append(all, RepeatedCase{n, files[0].Path, holder})
			}
		}
	}

	slices.SortFunc(all, func(a, b RepeatedCase) int { return strings.Compare(a.Path, b.Path) })
	if search.incomplete {
		return all, ErrCodesIncomplete
	}
	return all, nil
}

// caseSearch looks for the cases of one submission.
type caseSearch struct {
	f      *Lists
	unit   string
	caseOf func(*registrypb.Record) string

	accepted   map[digest.Digest][]caseFiles // by submission
	unentered  []uint64                      // positions of records whose files the catalogue lacks
	read       map[uint64]caseFiles
	incomplete bool
}

// readUnentered goes through the stages in the order in which a record passes them, so none is missed on its way.
func (s *caseSearch) readUnentered(ctx context.Context, except digest.Digest) error {
	s.accepted = map[digest.Digest][]caseFiles{}
	for _, waiting := range s.f.quarantine.List(intake.Filter{Registrant: s.unit, Phases: []intake.Phase{intake.Accepted, intake.Snapshotted}}) {
		other, _, err := s.f.quarantine.Submission(waiting.ID)
		if err != nil || waiting.ID == except { // what cannot be read cannot be registered either
			continue
		}
		for i := range other.Records {
			s.accepted[waiting.ID] = append(s.accepted[waiting.ID], casesIn(other.Case, other.Records[i].Files))
		}
	}

	lacking, err := s.f.awaitFewUnentered(ctx)
	s.incomplete = len(lacking) >= maxUnentered
	for _, rec := range lacking {
		s.unentered = append(s.unentered, rec.GetSeq())
	}
	return err
}

func (s *caseSearch) holderOf(ctx context.Context, name caseName, files []intake.File) (Holder, error) {
	seqs, err := s.withRarestFile(ctx, files)
	if err != nil {
		return Holder{}, err
	}

	for _, seq := range slices.Concat(seqs, s.unentered) {
		rec, err := s.f.ledger.State().RecordBySeq(seq)
		if err != nil {
			return Holder{}, err
		}
		isCurrent := registry.CurrentUnit(rec) == s.unit && registry.MayHaveItemsInForce(rec) && storage.NotDestroyed(rec) == nil
		if isCurrent && haveSameContent(files, s.casesOf(ctx, rec)[name]) {
			var h Holder
			h.Record = rec.GetNumber()
			return h, nil
		}
	}

	for id, records := range s.accepted {
		if slices.ContainsFunc(records, func(other caseFiles) bool { return haveSameContent(files, other[name]) }) {
			return Holder{Submission: id}, nil
		}
	}
	return Holder{}, nil
}

// withRarestFile returns the fewest records among which those with all files must be.
func (s *caseSearch) withRarestFile(ctx context.Context, files []intake.File) (fewest []uint64, _ error) {
	for i, file := range files {
		seqs, _, err := s.f.catalogue.Holding(ctx, file.SHA256, s.unit, maxWithFile)
		if err != nil || len(seqs) == 0 {
			return nil, err
		}
		if i == 0 || len(seqs) < len(fewest) {
			fewest = seqs
		}
	}
	return fewest, nil
}

// casesOf returns none of a record that is lost, so that its cases can come again.
func (s *caseSearch) casesOf(ctx context.Context, rec *registrypb.Record) caseFiles {
	if cases, isRead := s.read[rec.GetSeq()]; isRead {
		return cases
	}

	var files []intake.File
	bag, err := s.f.repos.OpenBag(ctx, rec)
	if err == nil {
		err = bag.Each(ctx, digest.SHA256, func(_ []byte, sum digest.Digest, path string) {
			files = append(files, intake.File{Path: strings.TrimPrefix(path, "data/"), SHA256: sum})
		})
	}
	if err != nil {
		files, s.incomplete = nil, s.incomplete || !isGone(ctx, err) && !storage.KnownAbsent(rec, err)
	}

	s.read[rec.GetSeq()] = casesIn(s.caseOf(rec), files)
	return s.read[rec.GetSeq()]
}
