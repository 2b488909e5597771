package offline

import (
	"archive/tar"
	"bytes"
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"filippo.io/age"
	"github.com/klauspost/compress/gzip"

	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/internal/store/storage"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// gzipWriters are reused: one has a megabyte of tables, and most archives have a few kilobytes.
var gzipWriters = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}

// writeArchive writes a .tar.gz file.
func writeArchive(w io.Writer, fill func(*tar.Writer) error) error {
	z := gzipWriters.Get().(*gzip.Writer)
	defer gzipWriters.Put(z)
	z.Reset(w)
	t := tar.NewWriter(z)
	if err := fill(t); err != nil {
		return err
	}
	if err := t.Close(); err != nil {
		return err
	}
	return z.Close()
}

func addMember(t *tar.Writer, name string, content []byte) error {
	err := t.WriteHeader(&tar.Header{Name: name, Size: int64(len(content)), Mode: 0o600, ModTime: time.Now().Truncate(time.Second)})
	if err == nil {
		_, err = t.Write(content)
	}
	return err
}

// encrypt makes an age file for this centre's sealing key, which its escrow bundle has.
func (s *Service) encrypt(plain []byte) ([]byte, error) {
	var sealed bytes.Buffer
	w, err := age.Encrypt(&sealed, s.c.Keys.Own().Recipient())
	if err != nil {
		return nil, err
	}
	if _, err := w.Write(plain); err != nil {
		return nil, err
	}
	err = w.Close()
	return sealed.Bytes(), err
}

// proofs returns a record's certificate, and an archive with it, its place in its repository and, if wanted, the proofs of its items.
func (s *Service) proofs(ctx context.Context, rec *registrypb.Record, items bool) (certificate, archive []byte, err error) {
	if certificate, _, err = certificates.CertificateOf(s.c.Ledger.State(), s.c.Keys, rec); err != nil {
		return nil, nil, err
	}
	var b bytes.Buffer
	err = writeArchive(&b, func(t *tar.Writer) error {
		folder := rec.GetNumber() + "/"
		location := fmt.Appendf(nil, "REPOSITORY %s\nBAG /%s\n", rec.GetRepository(), rec.GetContent().GetPath())
		if err := addMember(t, folder+"certificate.txt", certificate); err != nil {
			return err
		}
		if err := addMember(t, folder+"location.txt", location); err != nil || !items {
			return err
		}
		return s.c.Lists.EachProof(ctx, rec, func(id item.ID, proof []byte) error { return addMember(t, folder+"items/"+id.String()+".txt", proof) })
	})
	return certificate, b.Bytes(), err
}

const sealedProofsEnding = ".tar.gz.age"

// sealedProofs returns the files for an encrypted carrier: a certificate without hidden fields, and the encrypted archive of proofs.
func (s *Service) sealedProofs(ctx context.Context, rec *registrypb.Record, items bool) ([]intake.TagFile, error) {
	_, archive, err := s.proofs(ctx, rec, items)
	if err != nil {
		return nil, err
	}
	public, _, err := certificates.CertificateOf(s.c.Ledger.State(), nil, rec)
	if err != nil {
		return nil, err
	}
	sealed, err := s.encrypt(archive)
	return []intake.TagFile{{Name: rec.GetNumber() + ".txt", Content: public}, {Name: rec.GetNumber() + sealedProofsEnding, Content: sealed}}, err
}

// policies returns the first policy, from which the history proves all others, the history, the present policy and CAs' certificates.
func (s *Service) policies() ([]intake.TagFile, error) {
	present, err := s.c.Ledger.State().Policy()
	if err != nil {
		return nil, err
	}
	files := []intake.TagFile{{Name: "policy.txt", Content: present.Format()}}
	for _, code := range s.c.Ledger.State().Kept(s.c.Node.Centre) {
		if chain, err := s.c.Ledger.State().ChainFile(code, ""); err != nil {
			return nil, err
		} else if len(chain) > 0 {
			files = append(files, intake.TagFile{Name: code + "-" + certificate.ChainFileName, Content: chain})
		}
	}
	links, err := s.c.Ledger.State().PolicyHistory()
	if err != nil || len(links) == 0 {
		return files, err
	}
	history, err := tlog.FormatHistory(links)
	return append(files, intake.TagFile{Name: "policy-first.txt", Content: links[0].Policy.Format()}, intake.TagFile{Name: "policy-history.txt", Content: history}), err
}

// CarrierProofs is the [offsite.ProofSource] for plain carriers. It gives what there is: a record may have no item list or certificate yet.
func (s *Service) CarrierProofs(ctx context.Context, repository string) (func(uint64) ([]intake.TagFile, error), error) {
	byBackup := map[uint64][]uint64{}
	err := s.eachRecord(ctx, func(rec *registrypb.Record) error {
		if rec.GetRepository() == repository {
			byBackup[rec.GetManifestSequence()] = append(byBackup[rec.GetManifestSequence()], rec.GetSeq())
		}
		return nil
	})
	return func(backup uint64) (all []intake.TagFile, _ error) {
		if backup == 0 {
			return s.policies()
		}
		for _, seq := range byBackup[backup] {
			rec, err := s.c.Ledger.State().RecordBySeq(seq)
			if err != nil {
				return nil, err
			}
			if storage.NotDestroyed(rec) != nil {
				continue
			}
			files, err := s.sealedProofs(ctx, rec, true)
			if omissionOf(err) != "" {
				files, err = s.sealedProofs(ctx, rec, false)
			}
			if err != nil && omissionOf(err) == "" {
				return nil, err
			}
			all = append(all, files...)
		}
		return all, nil
	}, err
}
