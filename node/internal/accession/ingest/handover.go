package ingest

import (
	"cmp"
	"context"
	"errors"

	"google.golang.org/protobuf/encoding/protojson"

	"dengbei/chunkstore/digest"
	"dengbei/node/client/handover"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// addHandover adds what has happened to a submission's records. If its description is withheld or gone, the forms are filled from the records.
func (s *Service) addHandover(ctx context.Context, v *nodepb.Submission, id digest.Digest, unlisted []*nodepb.LaterEvent) error {
	all, err := recordinfo.RecordsOf(s.ledger.State(), v.GetCentre(), id)
	if errors.Is(err, registry.ErrNotFound) { // this replica is behind
		return nil
	} else if err != nil {
		return err
	}
	h := &nodepb.RegisteredHandover{Later: unlisted, Brief: s.info.Brief(all[0])}
	for _, rec := range all {
		h.Later = append(h.Later, recordinfo.LaterEvents(rec, 0)...)
	}
	if len(v.GetPackages()) == 0 || v.GetInspection() == "" { // a lost record is not inspected when it is submitted again
		h.Checks = s.info.Checks(ctx, all[0])
	}
	if v.Handover = h; len(v.GetPackages()) > 0 {
		return nil
	}
	var size uint64
	sized := true
	for _, rec := range all {
		p := &nodepb.SubmittedPackage{}
		p.Title, p.Files, p.SizeBytes = recordinfo.TitleOf(s.keys, rec)
		if registry.Blocked(rec) {
			kept := s.info.KeptFigures(rec.GetSeq())
			v.DeciderName = cmp.Or(v.GetDeciderName(), kept.Decider)
			if p.Files, p.SizeBytes = kept.Files, kept.SizeBytes; h.Checks == nil {
				h.Checks = kept.Checks
			}
		} else if !s.unsealPackage(rec, p) && s.readPackage(ctx, rec, p) != nil {
			h.Later = append(h.Later, &nodepb.LaterEvent{Kind: "unknown", Subject: rec.GetNumber()})
		}
		h.Packages, size, sized = append(h.Packages, p), size+p.GetSizeBytes(), sized && p.GetFiles() > 0
	}
	if v.SizeBytes = size; !sized {
		v.SizeBytes = 0
	}
	return ctx.Err()
}

// readPackage adds the metadata and the digests of a package from its record's bag.
func (s *Service) readPackage(ctx context.Context, rec *registrypb.Record, p *nodepb.SubmittedPackage) error {
	bag, err := s.repos.OpenBag(ctx, rec)
	if err != nil {
		return err
	}
	metadata, err := bag.Metadata(ctx)
	sha, sm := bag.Want.ManifestSHA256, bag.Want.ManifestSM3
	if p.GetFiles() == 1 { // such a package has the digests of its file
		err = errors.Join(err, bag.Each(ctx, digest.SHA256, func(_ []byte, sum digest.Digest, _ string) { sha = sum }),
			bag.Each(ctx, digest.SM3, func(_ []byte, sum digest.Digest, _ string) { sm = sum }))
	}
	if err != nil {
		return err
	}
	p.Sha256, p.Sm3 = sha.Hex(), sm.Hex()
	for _, e := range metadata {
		p.Metadata = append(p.Metadata, &nodepb.MetadataElement{Name: e.Name, Value: e.Value})
	}
	return nil
}

// Every centre keeps sealed values for good, so they are bounded for a record and for its submission.
const maxSealedPackageBytes, maxSealedPackagesBytes = 2 << 10, 128 << 10

func (a *Accepted) sealPackage(rec *intake.Record, contents *item.Contents, into keyring.Hidden) error {
	p := &nodepb.SubmittedPackage{Secrecy: rec.Secrecy}
	if len(rec.Files) == 1 { // else they are the digests of the manifests, which are sealed anyway
		sha, sm := intake.PackageDigests(rec.Files)
		p.Sha256, p.Sm3 = sha.Hex(), sm.Hex()
	}
	for _, e := range rec.Metadata {
		if handover.Prints(e.Name) {
			p.Metadata = append(p.Metadata, &nodepb.MetadataElement{Name: e.Name, Value: e.Value})
		}
	}
	for _, p.Contents = range []*nodepb.Contents{rpc.ContentsMessage(contents), nil} { // the item list has them too
		text, err := protojson.Marshal(p)
		if err != nil {
			return err
		}
		if len(text) <= min(maxSealedPackageBytes, maxSealedPackagesBytes/len(a.Sub.Records)) {
			into.Fields[recordinfo.SealedHandover] = string(text)
			break
		}
	}
	return nil
}

// unsealPackage is [Service.readPackage] without the bag. It reports whether the record has that value.
func (s *Service) unsealPackage(rec *registrypb.Record, p *nodepb.SubmittedPackage) bool {
	var sealed nodepb.SubmittedPackage
	hidden, err := s.keys.OpenRecord(rec)
	if err != nil || protojson.Unmarshal([]byte(hidden.Fields[recordinfo.SealedHandover]), &sealed) != nil {
		return false
	}
	p.Sha256 = cmp.Or(sealed.GetSha256(), hidden.Fields[tlog.FieldManifestSHA256.String()])
	p.Sm3, p.Metadata = cmp.Or(sealed.GetSm3(), hidden.Fields[tlog.FieldManifestSM3.String()]), sealed.GetMetadata()
	p.Secrecy = sealed.GetSecrecy()
	return true
}
