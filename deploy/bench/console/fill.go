package main

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dengbei/deploy/internal/synthetic"
	"dengbei/node/nodepb"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

const county = "330102"

// handIn waits until the last of some submissions has its certificate and so many copies.
func (c *city) handIn(ctx context.Context, name string, submissions int, copies uint32) error {
	for i := range submissions {
		p, err := c.home.Registrant.Pack(fmt.Sprint(name, i), map[string][]byte{"正文.txt": fmt.Append(nil, name, i)})
		if err == nil {
			_, err = c.home.Registrant.Submit(ctx, p)
		}
		if err != nil {
			return err
		}
		c.ids["submissions"] = p.ID
	}
	return until(ctx, func() (bool, error) {
		s, err := c.home.Registrar.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: c.ids["submissions"]})
		c.ids["records"] = strings.Join(s.GetNumbers(), "")
		c.ids["items"] = c.ids["records"] + "-0001"
		return s.GetPublished() && s.GetOffsiteCopies() >= copies, err
	})
}

// work gives every page something to show.
func (c *city) work(ctx context.Context, submissions int) error {
	err := c.handIn(ctx, "婚姻登记", submissions, 1)
	for method, page := range map[string]string{
		"Uses/Request":      "uses?purpose=a&recipient=b&basis=c&all=1&id=" + use.NewID(time.Now()),
		"Verifications/Ask": "verifications?purpose=a&number=" + c.ids["records"],
		"Supervision/Add":   "matters?kind=assessment&text=a&unit=" + c.home.Registrant.ID,
		"Drills/Run":        "drills",
	} {
		to, failed := c.ask(ctx, method, http.MethodPost, page)
		c.ids[path.Base(path.Dir(to))], err = path.Base(to), errors.Join(err, failed)
	}
	d, failed := c.home.Registrar.Drills.Show(ctx, &nodepb.ShowDrillRequest{})
	c.ids["drills"] = d.GetId()
	return errors.Join(err, failed, c.Centre(county).End())
}

// age gives the city's repository a backup that its holder lacks, and the packs and audits of many years.
func (c *city) age(ctx context.Context, records int) error {
	if err := c.handIn(ctx, "土地承包", 1, 0); err != nil {
		return err
	}
	repository := registry.RepositoryID(c.home.Code, "standard", 1)
	for i := range records / 10 {
		name := fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, i)))
		dir := c.home.Config.Path("repositories", repository, "data", name[:2])
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, name), nil, 0o600)); err != nil {
			return err
		}
	}
	return synthetic.Propose(ctx, c.home.Config, c.home.Config, func(yield func(*registrypb.Command) bool) {
		for i := range records / 100 {
			id := sha256.Sum256(fmt.Append(nil, i))
			e := &registrypb.Event{Id: id[:16], Kind: string(life.Audited), Centre: c.home.Code, AtMillis: time.Now().UnixMilli(),
				Repository: repository, ManifestSequence: 1}
			if !yield(&registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: e}}) {
				return
			}
		}
	})
}

func until(ctx context.Context, done func() (bool, error)) error {
	for end := time.Now().Add(20 * time.Minute); time.Now().Before(end) && ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
		if ok, err := done(); ok || err != nil {
			return err
		}
	}
	return cmp.Or(ctx.Err(), context.DeadlineExceeded)
}

func title(i int) string {
	pick := func(i int, words ...string) string { return words[i%len(words)] }
	return fmt.Sprintf("%s市%s%s第%d号", pick(i, "杭州", "宁波", "温州", "嘉兴", "湖州", "绍兴", "金华", "衢州", "舟山", "台州", "丽水"),
		pick(i/7, "婚姻登记", "土地承包", "社会保险", "不动产权", "建设项目", "户籍迁移", "工伤认定", "学籍", "拆迁补偿"), pick(i/3, "通知", "批复", "申请表", "证明", "合同"), i)
}

// fill registers records in the county's name, and waits until the catalogue has them and a checkpoint is published.
func (c *city) fill(ctx context.Context, records int) error {
	own, err := c.home.Registrar.Records.Show(ctx, &nodepb.ShowRecordRequest{Number: c.ids["records"]})
	if err != nil {
		return err
	}
	if err := synthetic.Propose(ctx, c.Centre(county).Config, c.home.Config, commands(records, own.GetRecord().GetContent().GetSealed())); err != nil {
		return err
	}
	return until(ctx, func() (bool, error) {
		s, err := c.home.Status(ctx)
		list, failed := c.home.Registrar.Records.List(ctx, &nodepb.ListRecordsRequest{Limit: 1})
		return min(list.GetWatermark(), s.GetPublishedSize()) >= s.GetLogSize(), errors.Join(err, failed)
	})
}

// commands gives the newest records, which pages show, an envelope that the city has to open. They have the title that is in it.
func commands(records int, envelope []byte) iter.Seq[*registrypb.Command] {
	const unit, together, opened = county + "/bench", 100, 10_000
	key, sum, repository := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), make([]byte, sha256.Size), registry.RepositoryID(county, "standard", 1)
	manifest := &registrypb.Manifest{Digest: sum, Repository: repository, Snapshot: hex.EncodeToString(sum), SetRoot: sum, Files: 1, SizeBytes: 1, DocumentBytes: 1}
	return func(yield func(*registrypb.Command) bool) {
		more := yield(&registrypb.Command{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{Registrant: &registrypb.Registrant{
			Id: unit, Authority: county, Name: "登记单位", PublicKey: key.Public().(ed25519.PublicKey), CredentialSha256: sum,
		}}}}) && yield(&registrypb.Command{Kind: &registrypb.Command_PutRepository{PutRepository: &registrypb.PutRepository{Repository: &registrypb.Repository{
			Id: repository, Owner: county, Class: "standard", Epoch: 1,
			Files: []*registrypb.RepositoryFile{{Name: "config", Content: sum}, {Name: "keys/" + hex.EncodeToString(sum), Content: sum}},
		}}}})
		for first := 0; more && first < records; first += together {
			id, sealed := sha256.Sum256(fmt.Append(nil, first)), sum
			if records-first <= opened {
				sealed = envelope
			}
			s := &registrypb.RegisterSubmission{Submission: id[:], Authority: county, Registrant: unit, ReceivedAtMillis: 1, Class: "standard", Manifest: manifest,
				RegistrantSignature: ed25519.Sign(key, registry.SubmissionStatement(id[:]))}
			for i := first; i < min(first+together, records); i++ {
				s.Records = append(s.Records, &registrypb.NewRecord{OpenSeed: id[:], Title: title(i), Path: "records/0", Report: sum, Sealed: sealed,
					DecisionSignature: base64.StdEncoding.EncodeToString(key), Hidden: slices.Repeat([][]byte{sum}, registry.HiddenFieldCount)})
			}
			more = yield(&registrypb.Command{Kind: &registrypb.Command_RegisterSubmission{RegisterSubmission: s}})
		}
	}
}
