//go:build e2e

package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

var purgeKills = flag.Int("purge-kills", 3, "how many purges are interrupted by SIGKILL in TestPurge")

// marked is a record with words that nothing else has in its title, the name of a file and that file's content.
type marked struct{ title, file, content, number string }

func (m *marked) words() []string { return []string{m.title, m.file, m.content} }

// anyMark matches the words of every marked record. Their common prefix alone also occurs in random keys and signatures.
var anyMark = regexp.MustCompile(`zq(title|file|content)`)

func newMarked(name string) *marked {
	return &marked{title: "zqtitle" + name, file: "zqfile" + name, content: "zqcontent" + name}
}

type purgeState struct {
	State, Reason, Countersigner string
	WaitsFor                     string `json:"waits_for"`
	Centres                      []struct {
		Centre   string
		Erased   string   `json:"erased_at"`
		Deleted  string   `json:"deleted_at"`
		Exported []string `json:"exported_at"`
	}
	Sharing  []struct{ Number, Link string }
	Carriers []string
	Restored []string `json:"restored_at"`
}

// purging is a county whose copies lie at its city and at another county.
type purging struct {
	*network.Network
	city, owner, absent *network.Centre
	deputy              string // credential of the owner's second registrar

	open, sealed    *marked
	sibling, sharer *marked // submitted with the open one; has a file of the sealed one
	killed          []*marked
	item, neighbour *marked // of one record
}

// TestPurge purges an open and a sealed record while a centre is offline, and others while nodes are killed. It then searches every
// data directory for them.
func TestPurge(t *testing.T) {
	t.Parallel()
	n := network.Start(t, programs, []network.Spec{
		{Code: "330100", Name: "杭州市", Voter: true, Bare: true, Longitude: 120.209, Latitude: 30.246},
		{Code: "330102", Name: "上城区", Voter: true, Longitude: 120.170, Latitude: 30.250, Holders: []string{"330100", "330282"}},
		{Code: "330282", Name: "慈溪市", Voter: true, Bare: true, Longitude: 121.266, Latitude: 30.170},
	})
	p := &purging{
		Network: n, city: n.Centres[0], owner: n.Centres[1], absent: n.Centres[2], deputy: n.Path("deputy"),
		open: newMarked("open"), sealed: newMarked("sealed"), sibling: newMarked("sibling"), sharer: newMarked("sharer"),
		item: newMarked("item"), neighbour: newMarked("neighbour"),
	}
	for i := range *purgeKills {
		p.killed = append(p.killed, newMarked(fmt.Sprintf("%03dkill", i)))
	}
	for _, part := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"Before", p.before}, {"Block", p.block}, {"Offline", p.offline}, {"Browser", p.inBrowser}, {"Return", p.comeBack}, {"Kills", p.kills},
		{"Item", p.oneItem}, {"Others", p.others}, {"After", p.after},
	} {
		if !t.Run(part.name, part.run) {
			return
		}
	}
}

func (p *purging) purged() []*marked { return append([]*marked{p.open, p.sealed}, p.killed...) }

func (p *purging) atOwner(ctx context.Context, into any, args ...string) error {
	return p.CLI(ctx, into, append(args, "--config", p.owner.File)...)
}

func (p *purging) asUnit(ctx context.Context, into any, args ...string) error {
	return p.Alone(ctx, "", into, append(args, "--node", p.owner.Config.Peer.Listen, "--credential", p.Path("registrants", p.owner.Code))...)
}

func (p *purging) approve(ctx context.Context, m *marked) error {
	return p.Alone(ctx, "", nil, "record", "approve-purge", m.number, "--node", p.owner.Config.Peer.Listen, "--credential", p.deputy)
}

// submit has the unit submit records together, and notes their numbers.
func (p *purging) submit(t *testing.T, flags []string, records ...*marked) {
	t.Helper()
	args := append([]string{"submit"}, flags...)
	for _, m := range records {
		dir := p.Path("input", m.title)
		must(t, os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, m.file+".txt"), []byte("正文 "+m.content), 0o600))
		if m == p.sealed || m == p.sharer {
			must(t, os.WriteFile(filepath.Join(dir, "附件.txt"), []byte("两份档案共有的附件"), 0o600))
		}
		args = append(args, dir, "--title", "关于 "+m.title+" 的通知")
	}
	var v struct {
		Submissions []struct {
			ID         string
			Submission struct{ Numbers []string }
		}
	}
	if slices.Contains(flags, "--amends") { // which no policy accepts
		must(t, p.asUnit(t.Context(), &v, args...))
		network.Until(t, time.Minute, "the acceptance", func(ctx context.Context) error { return p.atOwner(ctx, nil, "record", "accept", v.Submissions[0].ID) })
	}
	must(t, p.asUnit(t.Context(), &v, append(args, "--wait", "registered")...))
	for i, m := range records {
		m.number = v.Submissions[0].Submission.Numbers[i]
	}
}

// hits returns how many records a centre finds by a word of their title.
func (p *purging) hits(ctx context.Context, c *network.Centre, word string) (int, error) {
	r, err := c.Registrar.Records.List(ctx, &nodepb.ListRecordsRequest{Text: word, Level: nodepb.ReadLevel_LINEARIZABLE})
	return len(r.GetRecords()), err
}

func (p *purging) awaitItems(t *testing.T, m *marked, want int) {
	t.Helper()
	network.Until(t, time.Minute, fmt.Sprintf("%d items with %s", want, m.content), func(ctx context.Context) error {
		r, err := p.owner.Registrar.ItemSearch.List(ctx, &nodepb.ListItemsRequest{Text: m.content})
		if err == nil && (len(r.GetHits()) != want || int(r.GetCount()) != want) {
			err = fmt.Errorf("found %v", r)
		}
		return err
	})
}

// await waits until so many centres have confirmed a purge.
func (p *purging) await(t *testing.T, m *marked, centres int) (v purgeState) {
	t.Helper()
	network.Until(t, 2*time.Minute, fmt.Sprintf("%d centres to confirm the purge of %s", centres, m.title), func(ctx context.Context) error {
		r, err := p.owner.Registrar.Purges.Show(ctx, &nodepb.ShowPurgeRequest{Number: m.number})
		confirmed := slices.DeleteFunc(slices.Clone(r.GetCentres()), func(c *nodepb.PurgeCentre) bool {
			return c.GetErasedAtMillis() == 0 || c.GetDeletedAtMillis() == 0
		})
		if err == nil && len(confirmed) != centres {
			err = fmt.Errorf("it is %v", r)
		}
		return err
	})
	must(t, p.atOwner(t.Context(), &v, "record", "purge-report", m.number))
	return v
}

// before leaves the records in every place that can hold them, and checks that the search finds them there.
func (p *purging) before(t *testing.T) {
	ctx := t.Context()
	p.owner.AddOfficer(t, "deputy", identity.Registrar, p.deputy)
	p.submit(t, []string{"--opening", "OPEN"}, p.open, p.sibling)
	p.submit(t, []string{"--opening", "CONTROLLED"}, p.sealed)
	p.submit(t, []string{"--opening", "OPEN"}, append([]*marked{p.sharer}, p.killed...)...)
	must(t, p.asUnit(ctx, nil, "use", "request", p.sealed.number, "--purpose", "查阅 关于 "+p.sealed.title+" 的通知"))
	must(t, p.atOwner(ctx, nil, "restore", p.open.number, "--file", p.open.file+".txt", "--target", p.Path("restored")))
	for _, c := range p.Centres { // which also has the state write out what it buffers
		_, err := p.hits(ctx, c, p.open.title)
		must(t, err, p.CLI(ctx, nil, "network", "snapshot", "export", p.Path("exported-"+c.Code), "--config", c.File))
	}
	for _, m := range p.purged() {
		p.awaitItems(t, m, 1)
	}
	var words []string
	for _, m := range p.purged() {
		words = append(words, m.words()...)
	}
	search := newDiskSearch(t, p.Network, words)
	for _, c := range p.Centres {
		places := map[string][]string{p.open.title: {"/state/", "/raft/", "/catalogue.db", "/held/"}, p.sealed.title: {"/state/", "/raft/"}, p.sealed.file: {"/documents/"}}
		if c == p.owner {
			places[p.open.title] = []string{"/state/", "/raft/", "/catalogue.db", "/repositories/", "/quarantine/"}
			places[p.open.file], places[p.sealed.content] = []string{"/reviews/", "/raft/"}, []string{"/items/"}
		}
		network.Until(t, 2*time.Minute, "the search to find everything at "+c.Code, func(context.Context) error {
			found, err := search.in(c)
			for _, word := range words {
				for _, place := range append(places[word], "/") {
					if !slices.ContainsFunc(found[word], func(file string) bool { return strings.HasPrefix(file, place) }) {
						err = errors.Join(err, fmt.Errorf("%s is not in %s, only in %v", word, place, found[word]))
					}
				}
			}
			return err
		})
	}
	must(t, p.atOwner(ctx, nil, "carrier", "write", "--own-disk", p.Path("disc"), "--medium", "optical", "--gb", "1"))
}

// block wants a blocked record hidden at every centre at once, and found again when the block ends.
func (p *purging) block(t *testing.T) {
	ctx, m := t.Context(), p.open
	shown, err := p.owner.Registrar.Records.Show(ctx, &nodepb.ShowRecordRequest{Number: m.number})
	must(t, err)
	submission := fmt.Sprintf("%x", shown.GetRecord().GetSubmission())
	var v purgeState
	must(t, p.atOwner(ctx, &v, "record", "purge", m.number, "--reason", "《关于 "+m.title+" 的通知》涉密"))
	if v.State != "blocked" || strings.Contains(v.Reason, m.title) {
		t.Errorf("after the block: %+v", v)
	}
	for _, c := range p.Centres {
		r, err := c.Registrar.Records.Show(ctx, &nodepb.ShowRecordRequest{Number: m.number, Events: 100, Level: nodepb.ReadLevel_LINEARIZABLE})
		hits, errList := p.hits(ctx, c, m.title)
		if must(t, err, errList); hits > 0 || anyMark.MatchString(r.String()) {
			t.Errorf("%s finds it %d times, and shows %v", c.Code, hits, r)
		}
	}
	if err := p.atOwner(ctx, nil, "submission", "report", submission); err == nil || !strings.Contains(err.Error(), "may be classified") {
		t.Errorf("its inspection report: %v; want it refused", err)
	}
	p.awaitItems(t, m, 0)

	must(t, p.atOwner(ctx, nil, "record", "unblock", m.number, "--reason", "不涉密"))
	if hits, err := p.hits(ctx, p.absent, m.title); hits != 1 {
		t.Errorf("after the block it is found %d times: %v", hits, err)
	}
	p.awaitItems(t, m, 1)
}

func (p *purging) offline(t *testing.T) {
	p.absent.Kill(t)
	network.Until(t, time.Minute, "the block", func(ctx context.Context) error { // the leader may have gone
		return p.atOwner(ctx, nil, "record", "purge", p.open.number, "--reason", "保密局通知")
	})
	must(t, p.approve(t.Context(), p.open))
	v := p.await(t, p.open, 2)
	if v.State != "ordered" || v.Countersigner != p.city.Code || len(v.Centres) != 3 || len(v.Centres[0].Exported) != 1 || len(v.Restored) != 1 ||
		len(v.Carriers) != 1 || len(v.Sharing) != 1 || v.Sharing[0].Number != p.sibling.number {
		t.Errorf("the report: %+v; want the absent centre, the city's snapshot, a restore, a carrier and the sibling", v)
	}
}

// inBrowser purges the sealed record. Without a browser the commands do it, and the test says so.
func (p *purging) inBrowser(t *testing.T) {
	m := p.sealed
	t.Cleanup(func() {
		if t.Skipped() {
			must(t, p.atOwner(context.Background(), nil, "record", "purge", m.number, "--reason", "保密局通知"), p.approve(context.Background(), m))
		}
	})
	needs(t, "chromium")
	b, d := openBrowser(t), &doors{Network: p.Network, home: p.owner}
	first, second := b.site(d.load(t, p.owner.Config.Path("credentials"), string(identity.Registrar))), b.site(d.load(t, p.deputy, "client"))
	b.lang = "zh-CN"
	b.do(chromedp.EmulateViewport(b.width(), 720)).open(first + "records/" + m.number + "?lang=zh-CN").sees(m.title).click("[href*='records/purge?']")
	b.look("purge-block").fill("#job [name=reason]", "保密局通知").click("#job .main").sees("已封存，等待另一名登记员批准").look("purge-blocked")
	b.open(first+"records/"+m.number).sees("因可能涉密，已封存").until(`!new RegExp(%q).test(document.body.innerText)`, anyMark.String()).look("purge-record")
	b.open(second + "due?lang=zh-CN").click(fmt.Sprintf("[href*='purge-progress?id=%s']", m.number)).click("[href*=approve-purge]").look("purge-approve")
	b.press("#job [name=final]").click("#job .main").sees("已办结：")
	p.await(t, m, 2)
	b.open(second + "records/purge-progress?id=" + m.number).sees("仍有中心未确认").sees(p.sharer.number).look("purge-progress")
	report := b.download("[href*=purge-report]", "*.html")
	b.open("file://" + report).sees("涉密档案清除报告").sees("有相同的文件或档号").look("purge-report")
	b.lang = "en"
	b.do(chromedp.EmulateViewport(b.width(), 720)).open(second + "records/purge-progress?lang=en&id=" + m.number).sees("have not confirmed").look("purge-progress")
	for _, found := range b.barriers {
		t.Error(found)
	}
}

func (p *purging) comeBack(t *testing.T) {
	p.await(t, p.sealed, 2)
	p.absent.Start(t)
	for _, m := range []*marked{p.open, p.sealed} {
		if v := p.await(t, m, 3); v.State != "done" {
			t.Errorf("after all have confirmed: %+v", v)
		}
	}
}

// kills ends the owner's node and another at a random point of a purge. Nobody does anything but start them again.
func (p *purging) kills(t *testing.T) {
	for _, m := range p.killed {
		must(t, p.atOwner(t.Context(), nil, "record", "purge", m.number, "--reason", "保密局通知"), p.approve(t.Context(), m))
		after, victims := rand.N(2500*time.Millisecond), []*network.Centre{p.owner, p.Centres[2*rand.N(2)]}
		t.Logf("%s and the owner are killed %s after the approval", victims[1].Code, after)
		time.Sleep(after)
		for _, c := range victims {
			c.Kill(t)
		}
		for _, c := range victims {
			c.Launch(t)
		}
		p.await(t, m, 3)
	}
}

// others checks what has to stay: the other records, their certificates, the log and the copies.
func (p *purging) others(t *testing.T) {
	ctx, policy, report := t.Context(), p.Path("policy.txt"), p.Path("report.html")
	must(t, p.atOwner(ctx, nil, "policy", "get", "-o", policy))
	must(t, p.atOwner(ctx, nil, "record", "purge-report", p.sealed.number, "-o", report), p.CLI(ctx, nil, "supervision", "verify", report, "--policy", policy))
	var certificates []string
	for _, m := range []*marked{p.sibling, p.sharer, p.open} {
		certificates = append(certificates, p.Path(m.number+".txt"))
		must(t, p.atOwner(ctx, nil, "certificate", "get", m.number, "-o", p.Path(m.number+".txt")))
	}
	verdicts, err := p.Verify(ctx, policy, certificates)
	must(t, err)
	for _, file := range certificates {
		if !verdicts[file].Holds {
			t.Errorf("certificate: %+v", verdicts[file])
		}
	}
	must(t, p.atOwner(ctx, nil, "restore", "--all", "--target", p.Path("all"), "--policy", policy), p.atOwner(ctx, nil, "record", "inspect", p.sibling.number))
	files, err := p.owner.Registrar.Viewer.RecordFiles(ctx, &nodepb.RecordFilesRequest{Number: p.sibling.number})
	if err != nil || len(files.GetFiles()) != 1 {
		t.Errorf("the files of the record that was submitted with a purged one: %v, %v", files, err)
	}
	for _, c := range p.Centres {
		must(t, p.CLI(ctx, nil, "backup", "check", "--read-data", "--config", c.File))
		if hits, err := p.hits(ctx, c, p.sibling.title); hits != 1 {
			t.Errorf("%s finds another record %d times: %v", c.Code, hits, err)
		}
	}
	p.awaitItems(t, p.sharer, 1)
	must(t, p.CLI(ctx, nil, "network", "snapshot", "export", p.Path("later"), "--config", p.absent.File), p.CLI(ctx, nil, "network", "snapshot", "check", p.Path("later")))

	again := []string{"submit", p.Path("input", p.sealed.title), "--title", "关于 " + p.sealed.title + " 的通知", "--opening", "CONTROLLED"}
	if err := p.asUnit(ctx, nil, again...); err == nil || !strings.Contains(err.Error(), "may be classified") {
		t.Errorf("the purged submission, sent again: %v; want it refused", err)
	}
	rest := newMarked("rest")
	p.submit(t, []string{"--amends", p.sealed.number}, rest)
	shown, err := p.owner.Registrar.Records.Show(ctx, &nodepb.ShowRecordRequest{Number: p.sealed.number})
	if versions := shown.GetVersions(); err != nil || len(versions) != 2 || versions[1].GetNumber() != rest.number {
		t.Errorf("the purged record is linked to %v: %v", versions, err)
	}
}

func (p *purging) after(t *testing.T) {
	words := slices.Concat(p.sibling.words(), p.sharer.words(), p.neighbour.words())
	stay := len(words)
	words = append(words, p.item.words()...)
	for _, m := range p.purged() {
		words = append(words, m.words()...)
	}
	search := newDiskSearch(t, p.Network, words)
	for _, c := range p.Centres {
		c.Kill(t) // a node that stops in order would tidy up
	}
	for _, c := range p.Centres {
		found, err := search.in(c)
		must(t, err)
		search.text("the node's log", []byte(textOf(t, c.LogFile())))
		for i, word := range words {
			if stays := i < stay; stays != (len(found[word]) > 0) {
				t.Errorf("%s has %s in %v", c.Code, word, found[word])
			}
		}
	}
}
