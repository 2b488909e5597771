package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// makeFiles seals the shares in memory into one file for each person. The envelope's file goes into those of its two people.
func (s *Service) makeFiles(all *handouts) error {
	var people []string
	contents := map[string]escrow.File{}
	for ca, x := range all.holders() {
		if x.share == nil {
			continue
		}
		f, seen := contents[x.Account]
		if !seen && x.Account != Envelope {
			people = append(people, x.Account)
		}
		if ca {
			f.CA = x.share
		} else {
			f.Centre = x.share
		}
		contents[x.Account] = f
	}
	var envelope []byte
	slips := []string{escrow.NewPassphrase(), escrow.NewPassphrase()}
	if f, ok := contents[Envelope]; ok {
		var err error
		if envelope, err = f.Seal(slips[0] + slips[1]); err != nil {
			return err
		}
	}
	files, made := map[string]*nodepb.ShareFile{}, time.Now().In(beijing.Zone).Format("20060102-1504")
	for i, person := range people {
		f, v := contents[person], &nodepb.ShareFile{Passphrase: escrow.NewPassphrase()}
		v.Name = fmt.Sprintf("share-%s-%s-%s-%.6s.age", s.cfg.Centre, person, made, cmp.Or(f.Centre, f.CA).SplitID())
		if v.Centre, v.Ca = f.Centre != nil, f.CA != nil; !v.Centre {
			v.Name = "ca-" + v.Name
		}
		if f.Envelope = envelope; envelope != nil {
			v.Slip, v.SlipNumber = slips[i], uint32(i+1)
		}
		var err error
		if v.Content, err = f.Seal(v.Passphrase); err != nil {
			return err
		}
		files[person] = v
	}
	for _, x := range all.holders() {
		if x.share != nil {
			x.file = files[x.Account]
		}
		if slip := x.file.GetSlip(); slip != "" {
			x.SlipDigest = escrow.SlipDigest(slip)
		}
		if x.Account == Envelope {
			x.share = nil
		}
	}
	return nil
}

// ShowFiles returns the files that wait for a holder, with their passphrases and without their content. There are two only while a new CA
// was split before the holder's earlier file was dropped.
func (s *Service) ShowFiles(holder string) (files []*nodepb.ShareFile, err error) {
	err = s.changeHandouts(func(all *handouts) {
		for _, x := range all.holders() {
			if x.Account != holder || x.file == nil {
				continue
			}
			if x.shown = true; len(files) == 0 || files[0].GetName() != x.file.GetName() {
				v := proto.CloneOf(x.file)
				v.Content, v.Collected = nil, x.hasFile()
				files = append(files, v)
			}
		}
	})
	return files, err
}

// maxDownloads bounds the repeats of one holder.
const maxDownloads = 20

// collect notes when and where the shares of a holder that fit have gone, and returns one of their entries.
func (s *Service) collect(ctx context.Context, name string, asFile bool, fits func(ca bool, x *holder) bool) (got holder, err error) {
	d := download{At: time.Now(), From: identity.Address(rpc.AddressOf(ctx)), File: asFile}
	err = s.changeHandouts(func(all *handouts) {
		for ca, x := range all.holders() {
			if x.Account == name && x.file != nil && len(x.Downloads) < maxDownloads && fits(ca, x) {
				x.Downloads = append(slices.Clip(x.Downloads), d)
				got = *x
			}
		}
	})
	if err == nil && got.file == nil {
		err = message.New("share.none_waits").Wrap(rpc.ErrNotFound)
	}
	return got, err
}

// DownloadFile returns a file whole, once [Service.ShowFiles] has given its passphrase. It then counts as collected.
func (s *Service) DownloadFile(ctx context.Context, name, file string) (*nodepb.ShareFile, error) {
	got, err := s.collect(ctx, name, true, func(_ bool, x *holder) bool { return x.shown && x.file.GetName() == file })
	if err != nil {
		return nil, err
	}
	return proto.CloneOf(got.file), nil
}

// CollectFile is both steps at once, for a page that shows passphrase and file together. It prefers a file that was not collected.
func (s *Service) CollectFile(ctx context.Context, holder string) (*nodepb.ShareFile, error) {
	files, err := s.ShowFiles(holder)
	if err != nil {
		return nil, err
	}
	var name string
	for _, f := range files {
		if name = f.GetName(); !f.GetCollected() {
			break
		}
	}
	return s.DownloadFile(ctx, holder, name)
}

// CollectShare returns one share of the caller in the clear, for programs.
func (s *Service) CollectShare(ctx context.Context, ca bool) (share string, err error) {
	got, err := s.collect(ctx, rpc.CallerOf(ctx).Subject.Account, false, func(ofCA bool, _ *holder) bool { return ofCA == ca })
	if err != nil {
		return "", err
	}
	text, err := got.share.Encode()
	return string(text), err
}

// ShareFilesServer answers the calls of the ShareFiles service.
type ShareFilesServer struct {
	nodepb.UnimplementedShareFilesServer
	*Service
}

// List implements [nodepb.ShareFilesServer].
func (s ShareFilesServer) List(ctx context.Context, _ *nodepb.ListShareFilesRequest) (*nodepb.ListShareFilesReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	files, err := s.ShowFiles(rpc.CallerOf(ctx).Subject.Account)
	return &nodepb.ListShareFilesReply{Files: files}, err
}

// Collect implements [nodepb.ShareFilesServer].
func (s ShareFilesServer) Collect(ctx context.Context, req *nodepb.CollectShareFileRequest) (*nodepb.ShareFile, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	return s.DownloadFile(ctx, rpc.CallerOf(ctx).Subject.Account, req.GetName())
}

// Try implements [nodepb.ShareFilesServer].
func (s ShareFilesServer) Try(ctx context.Context, req *nodepb.TryShareRequest) (*nodepb.TryShareReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	return s.tryFile(rpc.CallerOf(ctx).Subject.Account, req.GetShares(), req.GetSlip())
}
