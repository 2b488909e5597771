//go:build e2e

package compat

import (
	"archive/zip"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dengbei/deploy/e2e/network"
)

// openings leaves one item of the transferred record opened, and the other closed.
func (c *storedNetwork) openings() func() {
	opened, closed := c.transferred+"-0001", c.transferred+"-0002"
	decide := func(state, id string) string {
		c.run(c.home, nil, "item", "opening", "decide", state, id, "--reason", "已逐件查看")
		return c.await(fmt.Sprintf(`{"items": [{"id": %q}]}`, id), "item", "opening", "list", "--state", state)
	}
	var titles [2]struct{ Title string }
	c.run(c.home, &titles[0], "item", "show", opened)
	c.run(c.home, &titles[1], "item", "show", closed)
	wantCatalogue := func(with, without string) {
		file := filepath.Join(c.t.TempDir(), "catalogue.zip")
		c.run(c.home, nil, "item", "opening", "publish", "-o", file)
		archive, err := zip.OpenReader(file)
		check(c.t, err)
		defer archive.Close()
		page, err := fs.ReadFile(archive, "index.html")
		check(c.t, err)
		if !strings.Contains(string(page), ">"+with+"<") || strings.Contains(string(page), ">"+without+"<") {
			c.t.Errorf("want a catalogue with %q and without %q; got\n%s", with, without, page)
		}
	}
	listedOpened, listedClosed := decide("opened", opened), decide("closed", closed)
	return func() {
		c.await(listedOpened, "item", "opening", "list", "--state", "opened")
		c.await(listedClosed, "item", "opening", "list", "--state", "closed")
		wantCatalogue(titles[0].Title, titles[1].Title)
		c.run(c.home, nil, "item", "opening", "withdraw", opened, "--reason", "尚有争议")
		decide("opened", closed)
		wantCatalogue(titles[1].Title, titles[0].Title)
	}
}

// assignments ends a unit and assigns its record to the unit of home. This tree corrects that in favour of a second successor.
func (c *storedNetwork) assignments() func() {
	ended, first, second := c.home.Code+"/laoling", c.home.Registrant.ID, c.home.Code+"/weijian"
	credential := c.Path("registrants", "laoling")
	c.run(c.home, nil, "registrant", "add", ended, "--name", "老龄办", "--out", credential)
	c.run(c.home, nil, "registrant", "add", second, "--name", "卫健局")
	_, numbers := c.submitAs(c.home, credential, "assigned", "--wait", "registered")
	number := numbers[0]
	c.run(c.home, nil, "registrant", "end", ended, "--successor", first, "--successor", second)
	c.run(c.home, nil, "registrant", "assign", ended, "--to", first)
	wantKeeper := func(unit string) {
		c.await(fmt.Sprintf(`{"registrant": %q, "assigned_to": %q}`, ended, unit), "record", "show", number)
	}
	wantKeeper(first)
	return func() {
		wantKeeper(first)
		search := []string{"item", "list", "--text", "assigned", "--credential", c.Path("registrants", c.home.Code)}
		c.await(fmt.Sprintf(`{"items": [{"record": %q}]}`, number), search...)
		c.run(c.home, nil, "registrant", "assign", ended, number, "--from", first, "--to", second)
		wantKeeper(second)
		c.await(`{"count": 0}`, search...)
	}
}

// closingCode is the centre that closures closes.
const closingCode = "330105"

// closures closes a centre with one record into home, and destroys it.
func (c *storedNetwork) closures() func() {
	closing := c.Centre(closingCode)
	_, numbers := c.submit(closing, "inherited", "--wait", "offsite=1")
	number := numbers[0]
	c.at(closing).await(`{"state": "certified"}`, "item", "show", number+"-0001")
	certificates := c.certificates("closed-certificates", []record{{registration: registration{Number: number, Authority: closing.Code}}})
	c.run(c.city, nil, "network", "division", "set", closing.Code, "--until", "2026", "--successor", c.home.Code)
	network.Until(c.t, time.Minute, "the merger", func(ctx context.Context) error {
		errConsent := c.CLI(ctx, nil, "network", "division", "consent", "--config", closing.File)
		table, err := closing.Registrar.DivisionTable(ctx)
		if err == nil && len(table.Successors(closing.Code)) == 0 {
			err = fmt.Errorf("it is not in force; consent gives %v", errConsent)
		}
		return err
	})
	shares := c.at(closing).splitEscrow()
	c.run(closing, nil, "network", "division", "close")
	c.await(`{"centres": [{"state": "offered"}]}`, "network", "division", "centres")
	c.present(shares)
	checked := fmt.Sprintf(`{"centres": [{"code": %q, "successor": %q, "state": "checked", "records": 1}]}`, closing.Code, c.home.Code)
	c.await(checked, "network", "division", "take-over", closing.Code)
	closing.Destroy(c.t)
	check(c.t, c.Remove(closing))
	return func() {
		c.await(checked, "network", "division", "centres")
		c.verify(certificates, current)
		c.await(fmt.Sprintf(`{"items": [{"record": %q}]}`, number), "item", "list", "--text", "inherited")
		c.restored(number, "inherited")
		c.run(c.home, nil, "registrant", "end", closing.Registrant.ID, "--successor", c.home.Registrant.ID)
		c.run(c.home, nil, "registrant", "assign", closing.Registrant.ID, "--to", c.home.Registrant.ID)
		c.await(fmt.Sprintf(`{"assigned_to": %q}`, c.home.Registrant.ID), "record", "show", number)
	}
}

// share is a file with a share of the escrow, and the file with the key of the officer who holds it.
type share struct{ file, key string }

// splitEscrow puts the keys of home in escrow, in two shares that are both needed.
func (c *storedNetwork) splitEscrow() (shares [2]share) {
	dir, err := os.MkdirTemp(c.Path(), "escrow-") // it must outlast the subtest
	check(c.t, err)

	args := []string{"escrow", "split", "--threshold", "2", "--shares", "2", "--out", filepath.Join(dir, "shares")}
	for i := range shares {
		shares[i].key = filepath.Join(dir, fmt.Sprintf("officer-%d.key", i))
		var key struct{ Recipient string }
		check(c.t, c.CLI(c.t.Context(), &key, "escrow", "officer-key", "-o", shares[i].key))
		args = append(args, "--officer", key.Recipient)
	}
	var split struct{ Shares [2]string }
	c.run(c.home, &split, args...)
	shares[0].file, shares[1].file = split.Shares[0], split.Shares[1]
	return shares
}

// present has two officers of home bring a share each.
func (c *storedNetwork) present(shares [2]share) {
	for i, role := range []string{"custodian", "registrar"} {
		c.run(c.home, nil, "escrow", "present", shares[i].file, "--identity", shares[i].key, "--as", role)
	}
}

// offlineSets writes the city's record to a drive. This tree adds the city's next record on a second drive, and restores both records.
func (c *storedNetwork) offlineSets() func() {
	city := c.at(c.city)
	shares := city.splitEscrow()
	write := func(name string, records int) (medium string) {
		city.await(fmt.Sprintf(`{"count": %d, "incomplete": false}`, 2*records), "item", "list") // a record needs its item list
		drive := filepath.Join(c.drives, name)
		check(c.t, os.Mkdir(drive, 0o700))
		var written struct{ Media [1]string }
		c.run(c.city, &written, "carrier", "set", "write", "a", "--medium", "drive", "--to", drive, "--own-disk", "--place", "三号库房")
		city.await(fmt.Sprintf(`{"sets": [{"name": "a", "records": %d, "escrowed": true}]}`, records), "carrier", "set", "list")
		return filepath.Join(drive, written.Media[0])
	}
	first := write("first", 1)
	return func() {
		city.await(`{"sets": [{"name": "a", "records": 1, "escrowed": true}]}`, "carrier", "set", "list")
		c.run(c.city, nil, "carrier", "set", "check", first)
		second := write("second", 2)
		joined := c.Path("joined-set")
		args := []string{"carrier", "join", first, second, "--to", joined}
		for _, s := range shares {
			args = append(args, "--share", s.file, "--identity", s.key)
		}
		check(c.t, c.CLI(c.t.Context(), nil, args...))
		repository := filepath.Join(joined, c.city.Code+"-standard-1")
		owned := slices.DeleteFunc(c.records(c.city), func(r record) bool { return r.Authority != c.city.Code })
		c.certificates("set-certificates", owned)
		for _, r := range owned {
			target := c.Path("set-" + r.Number)
			check(c.t, c.CLI(c.t.Context(), nil, "carrier", "restore", c.Path("set-certificates", r.Number), "--repo", repository,
				"--password-file", repository+".password", "--policy", c.policy, "--target", target))
			mustOutput(c.t, "", "diff", "-r", c.Path("in", r.Title), filepath.Join(target, "data"))
		}
	}
}
