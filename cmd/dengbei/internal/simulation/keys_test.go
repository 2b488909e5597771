//go:build e2e && linux

package simulation

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"filippo.io/age"

	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
)

// share is a holder's file, with what opens it.
type share struct {
	path       string
	key        string // the path of her age key, after a split by command
	passphrase string // after one in the console
}

// shareArgs returns the flags that name shares.
func shareArgs(flag string, shares []share) (args []string) {
	for _, s := range shares {
		args = append(args, flag, s.path)
	}
	return args
}

// unlockArgs returns the flags that open shares.
func (w *world) unlockArgs(shares ...share) (args []string) {
	var passphrases string
	for _, s := range shares {
		if s.key != "" {
			args = append(args, "--identity", s.key)
		} else {
			passphrases += s.passphrase + "\n"
		}
	}

	if passphrases != "" {
		path := w.path("passphrases")
		writeFile(path, passphrases)
		args = append(args, "--passphrase-file", path)
	}
	return args
}

func openShares(shares []share) (opened []escrow.File) {
	for _, s := range shares {
		var keys []age.Identity
		if s.key != "" {
			var err error
			keys, err = age.ParseIdentities(strings.NewReader(readFile(s.key)))
			must(err)
		}

		f, err := escrow.OpenFile([]byte(readFile(s.path)), s.passphrase, keys...)
		must(err)
		opened = append(opened, f)
	}
	return opened
}

// present has two officers of a centre present shares.
func (w *world) present(c *centre, shares []share) {
	for i, officer := range []*person{c.registrar, c.custodian} {
		officer.do("escrow present", append(w.unlockArgs(shares[i]), shares[i].path)...)
	}
}

func (w *world) split(c *centre) {
	if c.small {
		w.splitInConsole(c, nodepb.Shares_Split_FullMethodName)
	} else {
		c.shares = w.splitByKeys(c)
	}
}

func (w *world) splitCA() {
	if w.ca.small { // one file has both shares
		w.split(w.ca)
	} else {
		w.caShares = w.splitByKeys(w.ca, "--ca")
	}
}

var ageRecipient = regexp.MustCompile(`age1\w+`)

func (w *world) splitByKeys(c *centre, args ...string) (shares []share) {
	for _, key := range w.shareKeys {
		args = append(args, "--officer", ageRecipient.FindString(readFile(key)))
	}

	var dir string
	w.eventually(func() {
		dir = w.path("shares") // a split that an election interrupts leaves its shares
		c.operator.do("escrow split --threshold 2 --shares 2", append(args, "--out", dir)...)
	})

	for i, key := range w.shareKeys {
		shares = append(shares, share{path: filepath.Join(dir, fmt.Sprintf("share-%d.age", i+1)), key: key})
	}
	return shares
}

// splitInConsole calls a method that splits among a staff of two and the envelope, and has both collect their files.
func (w *world) splitInConsole(c *centre, method string) {
	request := &nodepb.SplitAmongRequest{Holders: []string{"registrar", "operator", escrow.Envelope}, Threshold: 2}
	w.eventually(func() { c.callByTwo(method, request, &nodepb.SharesReply{}) })

	var shares []share
	for _, holder := range []*person{c.registrar, c.operator} {
		f := holder.collectShare()
		s := share{path: w.path("share"), passphrase: f.GetPassphrase()}
		writeFile(s.path, string(f.GetContent()))

		shares = append(shares, s)
		if f.GetCentre() {
			c.shares = shares
		}
		if f.GetCa() {
			w.caShares = shares
		}
	}

	w.eventually(func() {
		shown := ask(c.operator, func(ctx context.Context, client *rpc.Client) (*nodepb.SharesReply, error) {
			return client.Shares.Show(ctx, &nodepb.ShowSharesRequest{})
		})
		expect(!shown.GetCaReplacing() && !shown.GetKeysRetiring(), "new keys take effect once their shares are collected", "%v", shown)
	})
}

func (p *person) collectShare() *nodepb.ShareFile {
	return ask(p, func(ctx context.Context, client *rpc.Client) (*nodepb.ShareFile, error) {
		listed, err := client.ShareFiles.List(ctx, &nodepb.ListShareFilesRequest{})
		fresh := filter(listed.GetFiles(), func(f *nodepb.ShareFile) bool { return !f.GetCollected() })
		expect(len(fresh) == 1, "a split gives each holder one file", "%d: %v", len(fresh), err)
		return client.ShareFiles.Collect(ctx, &nodepb.CollectShareFileRequest{Name: fresh[0].GetName()})
	})
}

func (w *world) retireKeys() {
	need(w.whole()) // a voter's retirement replaces the log's key, which waits for every voter
	w.retire(pick(w, w.centres, (*centre).up))
}

func (w *world) retire(c *centre) {
	c.operator.do("key retire")
	w.split(c)
}

func (w *world) rotateKeys() {
	c := pick(w, w.centres, (*centre).up)
	command := oneOf(w, "key rotate", "key rotate", "key rotate-credential", "key rotate-log", "key rotate-gossip")
	if command == "key rotate-log" || command == "key rotate-gossip" {
		need(w.whole())
		c = w.ca
	}
	need(command != "key rotate-credential" || w.ca.up())
	c.operator.do(command)
}

func (w *world) rotateCA() {
	defer w.disconnect()
	w.caReplaced = append(w.caReplaced, today())
	if w.ca.small {
		w.splitInConsole(w.ca, nodepb.Shares_ReplaceCA_FullMethodName)
		return
	}

	w.ca.operator.do("key rotate-ca")
	w.ca.operator.do("key rotate-ca --copy", w.copyCA())
	w.splitCA()
}

func (w *world) copyCA() (dir string) {
	dir = w.path("ca")
	w.copyDir(w.ca.Config.Path("ca"), dir)
	return dir
}
