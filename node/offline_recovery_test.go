package node

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"mime/multipart"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/offline"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

// lostSet is what is left of a centre without a partner.
type lostSet struct {
	old    *liveCentre
	drive  string
	media  []string // folders of three runs, each with one record
	shares replacement.Shares
}

func newLostSet(t *testing.T) *lostSet {
	s := &lostSet{old: newLiveCentre(t, "330000"), drive: t.TempDir()}
	s.old.cfg.Carriers.Folders = []string{s.drive}
	servicetest.FoundNetwork(t, func(c *config.Config) { *c = s.old.cfg })

	written := t.Run("before", func(t *testing.T) {
		c := startTestCentre(t, s.old.cfg)
		fixture.RunUntilEnd(t, func(ctx context.Context) { _, _ = c.Offline.Job().Run(ctx) })
		s.old.run.Store(c.Node)
		s.shares = s.old.split()

		sets, custodian := offline.Server{Service: c.Offline}, c.Caller(t, "custodian", identity.Custodian)
		for _, title := range []string{"甲", "乙", "丙"} {
			c.Delivered(t, intake.Record{Title: title}, map[string]string{"a.txt": title})
			c.ListItems(t)
			run, err := sets.Write(custodian, &nodepb.WriteSetRequest{Set: "a", Medium: "drive", Folder: s.drive, OwnDisk: true})
			await(t, "the medium", func() bool {
				fixture.Must(t, err)
				run, err = sets.Run(custodian, nil)
				return run.GetState() == "done"
			})
			s.media = append(s.media, filepath.Join(s.drive, run.GetMedia()[0]))
		}
	})
	if !written {
		t.FailNow()
	}
	return s
}

// copyOf returns a copy of a medium, in which damage is done to the files that match a pattern.
func copyOf(t *testing.T, medium, pattern string, damage func(*testing.T, string)) string {
	dir := t.TempDir()
	fixture.Must(t, os.CopyFS(dir, os.DirFS(medium)))
	files, _ := filepath.Glob(filepath.Join(dir, pattern))
	if len(files) == 0 {
		t.Fatalf("%s has no %s", medium, pattern)
	}
	for _, file := range files {
		damage(t, file)
	}
	return dir
}

// installer uses the set-up pages of a new machine in this process.
type installer struct {
	*liveCentre
	browser http.Client
}

func newInstaller(t *testing.T) *installer {
	jar, err := cookiejar.New(nil)
	fixture.Must(t, err)
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	i := &installer{newLiveCentre(t, "330000"), http.Client{Jar: jar, Transport: transport}}
	i.switchOn()
	return i
}

func (i *installer) switchOn() {
	ctx, cancel := context.WithCancel(context.Background())
	log, address, ended := slog.New(slog.DiscardHandler), make(chan string, 1), make(chan error, 1)
	go func() {
		defer close(address)
		p, err := Prepare(ctx, StartOptions{Dir: i.cfg.DataDir, Listen: i.cfg.Web.Listen}, log, func(a SetupAccess) { address <- a.URL })
		if err == nil {
			p.Config.Timing, p.Config.ReserveBytes = "lan", 0
			err = p.Run(ctx, log, func(Addresses) {})
		}
		ended <- err
	}()

	i.stop = sync.OnceFunc(func() {
		cancel()
		fixture.Must(i.t, <-ended)
	})
	i.t.Cleanup(i.stop)
	i.read(i.browser.Get(<-address))
}

func (i *installer) url(page string) string { return "https://" + i.cfg.Web.Listen + "/setup/" + page }

func (i *installer) read(r *http.Response, err error) string {
	fixture.Must(i.t, err)
	defer r.Body.Close()
	page, err := io.ReadAll(r.Body)
	fixture.Must(i.t, err)
	return string(page)
}

func (i *installer) recover(shares replacement.Shares, allLost string, folders ...string) string {
	var body bytes.Buffer
	form, passphrase := multipart.NewWriter(&body), escrow.NewPassphrase()
	for n, share := range shares {
		sealed, err := share.Seal(passphrase)
		fixture.Must(i.t, err)
		file, err := form.CreateFormFile(fmt.Sprint("share", n), "share.age")
		fixture.Must(i.t, err)
		_, err = file.Write(sealed)
		fixture.Must(i.t, errors.Join(err, form.WriteField(fmt.Sprint("passphrase", n), passphrase)))
	}

	host, peer, _ := net.SplitHostPort(i.cfg.Peer.Listen)
	_, gossip, _ := net.SplitHostPort(i.cfg.Gossip.Listen)
	for name, value := range map[string]string{
		"media": strings.Join(folders, "\r\n"), "all_lost": allLost, "storage": i.cfg.DataDir, "host": host, "peer": peer, "gossip": gossip,
	} {
		fixture.Must(i.t, form.WriteField(name, value))
	}
	fixture.Must(i.t, form.Close())
	return i.read(i.browser.Post(i.url("recover"), form.FormDataContentType(), &body))
}

func (i *installer) supply(field, value string) {
	i.read(i.browser.PostForm(i.url("media"), url.Values{field: {value}}))
}

// sees waits for a status page with all the texts.
func (i *installer) sees(texts ...string) {
	i.t.Helper()
	var page string
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		if r, err := i.browser.Get(i.url("")); err == nil { // the wizard closes its connections when it hands over
			page = i.read(r, nil)
		}
		if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(page, text) }) {
			return
		}
	}
	i.t.Fatalf("want %q on the page\n%s", texts, page)
}

func TestCentreComesBackFromItsSet(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	s := newLostSet(t)
	named := func(medium int) string { return " <code>" + filepath.Base(s.media[medium]) + "</code>" }
	const waits = `id="go-on"`

	t.Run("refusals", s.testRefusals)

	t.Run("before any medium is read", s.testLastMediumIsKnown)

	t.Run("disc after disc, with a restart", func(t *testing.T) {
		i := newInstaller(t)
		if page := i.recover(s.shares[:2], "", s.drive); !strings.Contains(page, "须勾选确认") {
			t.Errorf("without the confirmation:\n%s", page)
		}
		if page := i.recover(s.shares[:1], "yes", s.drive); !strings.Contains(page, "还差 1 份") {
			t.Errorf("with one share:\n%s", page)
		}
		i.recover(s.shares[:2], "yes", s.media[2])
		i.sees(waits, "尚未装入："+named(0)+named(1))

		i.stop()
		i.switchOn()
		i.supply("media", copyOf(t, s.media[0], "*.1/data/*/data/*/*", servicetest.Rot)+"\n"+t.TempDir())
		i.sees(waits, "已取回："+named(0), "尚未装入："+named(1), "请检查路径")
		i.supply("media", s.drive)
		i.sees(`id="recovered" class="mood good"`, "保留旧份额")

		i.stop()
		i.start()
		awaitWhole(t, i.liveCentre)
		all, err := i.node().services.Offsite.AllCarriers()
		fixture.Must(t, err)
		if sound := all.Only(func(e *carrier.Entry) bool { return e.Kind != "" && e.Sound() }).Entries(); len(sound) != 3 {
			t.Errorf("%d sound media are registered; want 3", len(sound))
		}
		wantRefusal(t, "giving out", i.node().ledger.CheckDecisions("330000"), "decisions.unconfirmed")
	})

	t.Run("without a medium, from an earlier run", func(t *testing.T) {
		i := newInstaller(t)
		i.recover(s.shares[1:], "yes", s.media[1])
		i.sees(waits, "尚未装入："+named(0))
		i.supply("media", s.media[2])
		i.sees(waits, "重新恢复："+named(2))
		i.supply("go_on", "yes")
		i.sees(`id="recovered" class="mood bad"`, "no centre has its copy")
	})
}

// The registry export is made before its own medium is finished, and a recovery by command reads no medium at the node.
func (s *lostSet) testLastMediumIsKnown(t *testing.T) {
	cfg := newLiveCentre(t, "330000").cfg
	source, err := offline.FindSource([]string{s.drive}, s.shares)
	fixture.Must(t, err)
	fixture.Must(t, source.Rebuild(t.Context(), cfg, time.Now(), ""))
	c := startTestCentre(t, cfg)

	records, err := c.ledger.State().Records(0, 100)
	fixture.Must(t, err)
	all, err := c.Offsite.AllCarriers()
	fixture.Must(t, err)
	order := &registrypb.Release{Authority: "330000", Repository: "330000-other-1", ManifestSequence: 1, Records: []uint64{records[len(records)-1].GetSeq()}}
	affected, err := c.Offsite.AffectedCarriers(t.Context(), all, order, 0)
	if err != nil || len(affected) != 1 || affected[0].Number != filepath.Base(s.media[2]) || affected[0].Sound() {
		t.Errorf("an order for the last record reaches %v, %v; want the last medium, as unread", affected, err)
	}
}

func (s *lostSet) testRefusals(t *testing.T) {
	cfg := newLiveCentre(t, "330000").cfg
	today := ""
	rebuild := func(shares replacement.Shares, now time.Time, folders ...string) error {
		source, err := offline.FindSource(folders, shares)
		if err != nil {
			return err
		}
		return source.Rebuild(t.Context(), cfg, now, today)
	}

	s.old.start()
	wantRefusal(t, "an old server that answers", rebuild(s.shares, time.Now(), s.drive), "loss.set_answers")
	awaitWhole(t, s.old)
	later := s.old.split()
	s.old.stop()

	remove := func(t *testing.T, path string) { fixture.Must(t, os.Remove(path)) }
	damaged := copyOf(t, s.media[2], "data/system/*.age", servicetest.Rot)
	notLast := copyOf(t, copyOf(t, s.media[2], "data/system/*.age", remove), "contents.json", remove)

	now := time.Now()
	wantRefusal(t, "a clock before the set", rebuild(s.shares, now.Add(-time.Hour), s.drive), "loss.set_clock")
	wantRefusal(t, "a clock a year after the set", rebuild(s.shares, now.AddDate(1, 0, 0), s.drive), "loss.date_needed")
	today = now.In(beijing.Zone).Format(time.DateOnly)
	wantRefusal(t, "a clock that is not at the given date", rebuild(s.shares, now.AddDate(1, 0, 0), s.drive), "loss.other_date")
	wantRefusal(t, "a folder without media", rebuild(s.shares, now, s.drive, t.TempDir()), "loss.set_no_media")
	wantRefusal(t, "no shares", rebuild(nil, now, s.drive), "loss.no_shares")
	wantRefusal(t, "shares of a later split", rebuild(later, now, s.drive), "loss.set_other_shares")
	wantRefusal(t, "a damaged system backup", rebuild(s.shares, now, s.media[0], damaged), "loss.set_unreadable")
	wantRefusal(t, "a run without its last medium", rebuild(s.shares, now, s.media[0], notLast), "loss.set_no_system")
	fixture.Must(t, rebuild(slices.Concat(later, s.shares), now, s.drive))
}
