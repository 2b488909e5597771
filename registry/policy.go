package registry

import (
	"errors"
	"fmt"
	"slices"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// readKeyring reads what policies are made of, and the newest one, nil if there is none.
func readKeyring(db keyReader) (keyring, *registrypb.PolicyNote, error) {
	second := map[string]*registrypb.SM2Key{}
	k := keyring{net: &registrypb.Network{}, beside: func(vkey string) tlog.AuthorityKey { return besideKey(vkey, second[string(sm2Place(vkey))]) }}
	v, err := read(db, key(keyNetwork))
	if err == nil {
		_, err = decode("network", v, k.net)
	}
	if err != nil {
		return k, nil, err
	}
	if err := scan(db, []byte{keyMember}, nil, func(_, v []byte) (bool, error) {
		m, err := decode("member", v, &registrypb.Member{})
		k.members = append(k.members, m)
		return true, err
	}); err != nil {
		return k, nil, err
	}
	if err := scan(db, []byte{keySM2}, nil, func(place, v []byte) (bool, error) {
		x, err := decode("SM2 key", v, &registrypb.SM2Key{})
		second[string(place)] = x
		return true, err
	}); err != nil {
		return k, nil, err
	}
	if err := scan(db, []byte{keyAuthority}, nil, func(_, v []byte) (bool, error) {
		a, err := decode("authority key", v, &registrypb.AuthorityKey{})
		k.authorities = append(k.authorities, a)
		return true, err
	}); err != nil || k.net.GetNewestPolicy() == 0 {
		return k, nil, err
	}
	newest, err := policyNoteAt(db, k.net.GetNewestPolicy()-1)
	return k, newest, err
}

func policyNoteAt(db keyReader, seq uint64) (*registrypb.PolicyNote, error) {
	v, err := read(db, seqKey(keyPolicy, seq))
	if err != nil {
		return nil, err
	}
	return decode("policy", v, &registrypb.PolicyNote{})
}

// KeysToNote reports whether the log lacks something of the network's keys: then the leader proposes a NoteKeys.
func (r *Reader) KeysToNote() (due bool, err error) {
	err = r.at(func(db keyReader) error {
		k, newest, err := readKeyring(db)
		if err != nil {
			return err
		}
		if due = k.logVKey() != k.net.GetLogVkey() || len(k.unknown(r.Size())) > 0; due {
			return nil
		}
		// Without enough voters for a policy there is nothing to note.
		if note, err := k.policy(); err == nil {
			due = newest == nil || !samePolicy(note, newest)
		}
		return nil
	})
	if err != nil {
		return false, fmt.Errorf("keys of the network: %w", err)
	}
	return due, nil
}

// Authorities returns what a policy says of authorities, and nothing else: every key that one has or had, also those that the log will know
// in a moment.
func (r *Reader) Authorities() (all tlog.PolicySpec, err error) {
	err = r.at(func(db keyReader) error {
		k, _, err := readKeyring(db)
		all.Authorities, all.SM2 = policyAuthorities(append(k.authorities, k.unknown(r.Size())...)), k.sm2()
		return err
	})
	if err != nil {
		return all, fmt.Errorf("keys of the authorities: %w", err)
	}
	return all, nil
}

// Policy returns the policy under which the next checkpoint is countersigned, with all authority keys that there are. Before the log
// has one it is the policy that the members make.
func (r *Reader) Policy() (*tlog.Policy, error) {
	return r.policy(func(db keyReader, k keyring) (*registrypb.PolicyNote, error) {
		if at := k.net.GetPolicy(); at != 0 {
			return policyNoteAt(db, at-1)
		}
		return k.policy()
	})
}

// PolicyOf returns the policy under which a published checkpoint is countersigned, with all authority keys that there are. The error
// matches [ErrNotFound] for a checkpoint from before the log had a policy.
func (r *Reader) PolicyOf(cp *registrypb.Checkpoint) (*tlog.Policy, error) {
	return r.policy(func(db keyReader, _ keyring) (*registrypb.PolicyNote, error) {
		if cp.GetPolicy() == 0 {
			return nil, ErrNotFound
		}
		return policyNoteAt(db, cp.GetPolicy()-1)
	})
}

func (r *Reader) policy(which func(keyReader, keyring) (*registrypb.PolicyNote, error)) (p *tlog.Policy, err error) {
	err = r.at(func(db keyReader) error {
		k, _, err := readKeyring(db)
		if err != nil {
			return err
		}
		note, err := which(db, k)
		if err != nil {
			return err
		}
		k.authorities = append(k.authorities, k.unknown(r.Size())...)
		note.Authorities, note.Sm2Keys = uint64(len(k.authorities)), uint64(len(k.sm2()))
		p, err = k.file(note)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("policy: %w", err)
	}
	return p, nil
}

// LogKeys returns the verifier keys that the log signs with or has signed with, and the one that it will next.
func (r *Reader) LogKeys() (keys []string, err error) {
	err = r.at(func(db keyReader) error {
		k, _, err := readKeyring(db)
		if err != nil {
			return err
		}
		add := func(vkey string) {
			if vkey != "" && !slices.Contains(keys, vkey) {
				keys = append(keys, vkey)
			}
		}
		add(k.net.GetLogVkey())
		add(k.net.GetNextLogVkey())
		return scan(db, []byte{keyPolicy}, nil, func(_, v []byte) (bool, error) {
			note, err := decode("policy", v, &registrypb.PolicyNote{})
			if err != nil {
				return false, err
			}
			p, err := tlog.ParsePolicy([]byte(note.GetKeys()))
			if err == nil {
				add(p.Spec().Logs[0].VKey)
			}
			return true, err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("keys of the log: %w", err)
	}
	return keys, nil
}

// PolicyLeaf returns the leaf that the policy at a position gives, or an error matching [ErrNotFound] if none stands there.
func (r *Reader) PolicyLeaf(seq uint64) (leaf []byte, err error) {
	err = r.at(func(db keyReader) error {
		note, err := policyNoteAt(db, seq)
		if err != nil {
			return err
		}
		k, _, err := readKeyring(db)
		if err != nil {
			return err
		}
		p, err := k.file(note)
		if err == nil {
			leaf = p.Leaf()
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("policy at %d: %w", seq, err)
	}
	return leaf, nil
}

// PolicyHistory returns the policies that were in force, each proven by the checkpoint that brought it in force: one for each change of
// the log's key or of the voters and their keys, and the last one, which has all authority keys that are proven so far.
func (r *Reader) PolicyHistory() (links []tlog.PolicyLink, err error) {
	err = r.at(func(db keyReader) error {
		k, _, err := readKeyring(db)
		if err != nil {
			return err
		}
		var notes []*registrypb.PolicyNote
		if err := scan(db, []byte{keyPolicy}, nil, func(_, v []byte) (bool, error) {
			p, err := decode("policy", v, &registrypb.PolicyNote{})
			if p.GetCheckpoint() != 0 {
				notes = append(notes, p)
			}
			return true, err
		}); err != nil {
			return err
		}
		var omitted *registrypb.PolicyNote // the note before, if it has no link
		for i, note := range notes {
			if i > 0 && i < len(notes)-1 && note.GetKeys() == notes[i-1].GetKeys() {
				omitted = note
				continue // only authorities came: the next link has them too
			}
			l, err := policyLink(db, k, note)
			if err != nil {
				return err
			}
			if omitted != nil && isGap(links[len(links)-1], l) { // no verifier gets to l, so its authority keys need their own link
				last, err := policyLink(db, k, omitted)
				if err != nil {
					return err
				}
				links = append(links, last)
			}
			links, omitted = append(links, l), nil
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("history of the policies: %w", err)
	}
	return links, nil
}

// isGap reports whether the voters of one link were lost before they could countersign the next.
func isGap(before, next tlog.PolicyLink) bool {
	_, err := before.Policy.Check(next.Checkpoint)
	return err != nil
}

func policyLink(db keyReader, k keyring, note *registrypb.PolicyNote) (l tlog.PolicyLink, err error) {
	v, err := read(db, key(keyCheckpoint, note.GetCheckpoint()))
	if err != nil {
		return l, err
	}
	cp, err := decode("checkpoint", v, &registrypb.Checkpoint{})
	if err != nil {
		return l, err
	}
	l.Index, l.Checkpoint = note.GetSeq(), cp.GetNote()
	l.Hashes, err = tlog.ProveRecord(treeStore{db}, int64(cp.GetSize()), int64(note.GetSeq()))
	if err != nil {
		return l, errors.Join(ErrCorrupt, err)
	}
	l.Policy, err = k.file(note)
	return l, err
}
