package registry

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// CopyFault says why a copy has no whole backup.
type CopyFault string

// The faults. A copy with several has the first.
const (
	CopyRevoked     CopyFault = "revoked"     // its machine is no member
	CopyPastOrder   CopyFault = "past_order"  // an order has deleted files of it, and it has not got their replacements
	CopySilent      CopyFault = "silent"      // the network has given up waiting for its centre
	CopyDoubted     CopyFault = "doubted"     // it has failed its audits
	CopyIncomplete  CopyFault = "incomplete"  // its centre reports that it lacks files
	CopyUnconfirmed CopyFault = "unconfirmed" // its owner was recovered or has taken it over, and has not reported it complete
)

// CopyStanding is what one centre's copy of a repository is good for.
type CopyStanding struct {
	Centre  string
	Receipt *registrypb.Receipt // the holder's newest; nil for the owner
	Whole   uint64              // sequence of its newest whole backup; 0 if it has a fault
	Fault   CopyFault

	unheard bool // its centre is silent, and not given up yet
}

// Has reports whether the copy counts for a backup.
func (c CopyStanding) Has(sequence uint64) bool { return c.Whole > 0 && c.Whole >= sequence }

// Replaces reports whether another copy of a backup may be given up because of this one. That cannot be undone, so it has no patience
// with a silent centre.
func (c CopyStanding) Replaces(sequence uint64) bool { return c.Has(sequence) && !c.unheard }

// CopyStandings answers who has a copy of a repository: first the owner, then each centre with a receipt, by code. An empty or unknown
// repository has no copies. Nothing else counts copies, apart from the released rules under Apply.
func (r *Reader) CopyStandings(repository string) (all []CopyStanding, _ error) {
	err := r.glance(func(db keyReader) error {
		all = nil
		head, err := read(db, key(keyHead, repository))
		if errors.Is(err, ErrNotFound) {
			return nil
		} else if err != nil {
			return err
		}

		newest, _ := decodeHead(head)
		own, errOwn := ownerStanding(db, repository, newest)
		held, err := holderStandings(db, repository)
		all = append([]CopyStanding{own}, held...)
		return errors.Join(errOwn, err)
	})
	if err != nil {
		return nil, fmt.Errorf("copies of %s: %w", repository, err)
	}
	return all, nil
}

func holderStandings(db keyReader, repository string) (all []CopyStanding, _ error) {
	err := scan(db, key(keyReceipt, repository, byte(0)), nil, func(_, v []byte) (bool, error) {
		receipt, err := decode("receipt", v, &registrypb.Receipt{})
		if err != nil {
			return false, err
		}

		facts, errFacts := readCopyFacts(db, repository, receipt.GetHolder())
		facts.receipt = receipt
		facts.pastOrder, err = deletedSince(db, receipt)
		all = append(all, facts.standing(receipt.GetManifestSequence()))
		return true, errors.Join(errFacts, err)
	})
	return all, err
}

func ownerStanding(db keyReader, repository string, newest uint64) (CopyStanding, error) {
	p := &registrypb.Repository{}
	if err := readIfThere(db, key(keyRepository, repository), p); err != nil {
		return CopyStanding{}, err
	}
	facts, errFacts := readCopyFacts(db, repository, p.GetOwner())

	machines := 0
	err := scan(db, key(keyMember, p.GetOwner()), nil, func(_, _ []byte) (bool, error) {
		machines++
		return true, nil
	})

	// Only the machine that has written all the backups is known to have had them.
	wroteAll := machines == 1 && FirstOwner(repository) == p.GetOwner()
	reported := facts.report.GetSerial() == facts.serial && facts.report.GetAsOwner()
	facts.unconfirmed = !wroteAll && !reported
	return facts.standing(newest), errors.Join(errFacts, err)
}

// copyFacts is what the registry says about one copy. Its messages may be about an earlier machine of the centre.
type copyFacts struct {
	centre  string
	serial  uint64 // of its newest machine
	active  bool
	silence *registrypb.Silence
	doubt   *registrypb.Doubt
	report  *registrypb.CopyReport

	receipt     *registrypb.Receipt // of a holder
	pastOrder   bool                // of a holder
	unconfirmed bool                // of the owner
}

func readCopyFacts(db keyReader, repository, centre string) (copyFacts, error) {
	f := copyFacts{centre: centre, silence: &registrypb.Silence{}, doubt: &registrypb.Doubt{}, report: &registrypb.CopyReport{}}
	place, err := read(db, key(keyPlace, centre))
	f.serial, f.active = decodePlace(place)

	return f, errors.Join(err,
		readIfThere(db, key(keySilence, centre), f.silence),
		readIfThere(db, key(keyDoubt, repository, byte(0), centre), f.doubt),
		readIfThere(db, copyReportKey(repository, centre), f.report))
}

// readIfThere leaves a message empty if its key has no value.
func readIfThere(db keyReader, k []byte, into proto.Message) error {
	v, err := read(db, k)
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	if err == nil {
		_, err = decode("value", v, into)
	}
	return err
}

// standing judges a copy that should have the backup of a sequence.
func (f copyFacts) standing(sequence uint64) CopyStanding {
	c := CopyStanding{Centre: f.centre, Receipt: f.receipt}
	c.unheard = f.silence.GetSerial() == f.serial && f.silence.GetSinceMillis() != 0

	switch {
	case !f.active || f.receipt != nil && f.receipt.GetHolderSerial() != f.serial:
		c.Fault = CopyRevoked
	case f.pastOrder:
		c.Fault = CopyPastOrder
	case c.unheard && f.silence.GetGivenUpAtMillis() != 0:
		c.Fault = CopySilent
	case f.receipt != nil && Doubted([]*registrypb.Doubt{f.doubt}, f.centre, f.serial):
		c.Fault = CopyDoubted
	case f.report.GetSerial() == f.serial && f.report.GetIncomplete():
		c.Fault = CopyIncomplete
	case f.unconfirmed:
		c.Fault = CopyUnconfirmed
	default:
		c.Whole = sequence
	}
	return c
}

// deletedSince reports whether a receipt's holder has deleted files by an order that is newer than the receipt. A centre that no longer
// follows a repository does so without fetching the rewritten files, so its copy may lack blobs of the records that stay.
func deletedSince(db keyReader, c *registrypb.Receipt) (deleted bool, _ error) {
	prefix := key(keyDeletion, c.GetRepository(), byte(0))
	err := scan(db, prefix, key(keyDeletion, c.GetRepository(), byte(0), c.GetManifestSequence()+1), func(_, v []byte) (bool, error) {
		d, err := decode("deletion", v, &registrypb.Deletion{})
		deleted = d.GetHolder() == c.GetHolder() && d.GetHolderSerial() == c.GetHolderSerial() && (d.GetFiles() > 0 || d.GetLocked())
		return !deleted, err
	})
	return deleted, err
}

// OffsiteCopies returns the receipts of the holders whose [CopyStanding] has a record's backup, by holder. A lost record has none.
func (r *Reader) OffsiteCopies(record *registrypb.Record) ([]*registrypb.Receipt, error) {
	if !validID(record.GetRepository()) || record.GetLostAtMillis() != 0 {
		return nil, nil
	}

	var held []CopyStanding
	err := r.glance(func(db keyReader) (err error) {
		held, err = holderStandings(db, record.GetRepository())
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("copies of %s: %w", record.GetNumber(), err)
	}

	var receipts []*registrypb.Receipt
	for _, c := range held {
		if c.Has(record.GetManifestSequence()) {
			receipts = append(receipts, c.Receipt)
		}
	}
	return receipts, nil
}

// Copy is what a member has of a repository: its own, or one that it holds for another centre.
type Copy struct {
	Repository string
	Owner      string
	Elsewhere  int // other members that are known to have all of it
	OffSite    int // those of them that are not the owner
}

// CopiesAt returns the copies that a member has, whole or not, by repository. Each says how many others replace it.
func (r *Reader) CopiesAt(m *registrypb.Member) ([]Copy, error) {
	repositories, err := r.Repositories("")
	if err != nil {
		return nil, err
	}

	var out []Copy
	for _, p := range repositories {
		head, err := r.Head(p.GetId())
		if errors.Is(err, ErrNotFound) {
			continue // nothing is in it
		}
		standings, errStandings := r.CopyStandings(p.GetId())
		if err := errors.Join(err, errStandings); err != nil {
			return nil, err
		}

		c, has := Copy{Repository: p.GetId(), Owner: p.GetOwner()}, false
		for _, x := range standings {
			if x.Centre == m.GetCode() {
				has = has || x.Receipt == nil || x.Receipt.GetHolderSerial() == m.GetSerial()
			} else if x.Replaces(head.GetSequence()) {
				c.Elsewhere++
				if x.Centre != p.GetOwner() {
					c.OffSite++
				}
			}
		}
		if has {
			out = append(out, c)
		}
	}
	return out, nil
}
