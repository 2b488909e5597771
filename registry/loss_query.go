package registry

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"dengbei/registry/registrypb"
)

// Lost reports whether a record is to be kept, and was declared lost. It stays so when it is blocked or given up.
func Lost(r *registrypb.Record) bool {
	return r.GetLostAtMillis() != 0 && r.GetDestroyedAtMillis() == 0 && r.GetPurgedAtMillis() == 0
}

// LostRecords returns the [Lost] records of a centre, and of those that it has taken over, by position.
func (r *Reader) LostRecords(centre string) (records []*registrypb.Record, err error) {
	err = r.at(func(db keyReader) error {
		return scan(db, key(keyLostRecord), nil, func(k, _ []byte) (bool, error) {
			rec, err := recordAt(db, decodeCount(k[1:]))
			if err == nil && Lost(rec) && r.CentreOf(rec.GetAuthority()) == centre {
				records = append(records, rec)
			}
			return true, err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("lost records of %s: %w", centre, err)
	}
	return records, nil
}

// LossHistory returns the files of a repository that were ever declared lost, by name.
func (r *Reader) LossHistory(repository string) ([]*registrypb.LostFile, error) {
	if !validID(repository) {
		return nil, nil
	}
	return list(r, "lost files of "+repository, key(keyLostFile, repository, byte(0)), func() *registrypb.LostFile { return &registrypb.LostFile{} }, nil)
}

// LostFiles returns the names of the files of a repository that were declared lost and are not back. They stay in its set, and a
// damaged copy may still lie at some centre. A later order may have released some of them.
func (r *Reader) LostFiles(repository string) (map[string]bool, error) {
	all, err := r.LossHistory(repository)
	names := map[string]bool{}
	for _, f := range all {
		if f.GetFoundSequence() == 0 {
			names[f.GetName()] = true
		}
	}
	return names, err
}

// ManifestChain returns the manifests whose documents give the set after a sequence, oldest first. It leaves out those that a loss
// has skipped. A sequence beyond the newest stands for that.
func (r *Reader) ManifestChain(repository string, sequence uint64) ([]*registrypb.Manifest, error) {
	all, err := r.Manifests(repository, 0, 0)
	if err != nil {
		return nil, err
	}

	var chain []*registrypb.Manifest
	for _, m := range slices.Backward(all[:min(sequence, uint64(len(all)))]) {
		if len(chain) == 0 || bytes.Equal(m.GetDigest(), chain[len(chain)-1].GetParent()) {
			chain = append(chain, m)
		}
	}
	slices.Reverse(chain)
	return chain, nil
}

// PossibleHolders returns the other members that may have files of a repository, by code. A loss needs the word of each.
func (r *Reader) PossibleHolders(repository *registrypb.Repository) ([]*registrypb.Member, error) {
	agreements, err := r.Agreements(repository.GetOwner(), "")
	if err != nil {
		return nil, err
	}
	receipts, err := r.Receipts(repository.GetId())
	if err != nil {
		return nil, err
	}

	codes := possibleHolders(repository, agreements, receipts)
	return r.members(func(m *registrypb.Member) bool { return Active(m) && slices.Contains(codes, m.GetCode()) })
}

// GivenUp reports whether two officers of an owner have given a holder up within the last seven days.
func (r *Reader) GivenUp(owner string, holder *registrypb.Member) (bool, error) {
	decision, err := one(r, "give-up of "+holder.GetCode(), key(keyGivenUpHolder, owner, holder.GetCode()), &registrypb.GiveUp{})
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	decided, err := r.instant(decision.GetAtMillis())
	return err == nil && giveUpHolds(decision, holder, decided, r.LeaderClock()), err
}
