package integration

import (
	"archive/zip"
	"bytes"
	"io"
	"slices"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// zipOfMacAndWindows has two names in UTF-8 without the flag, and 会议 in GBK.
func zipOfMacAndWindows(t *testing.T) map[string]string {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, name := range []string{"工作总结.txt", "__MACOSX/._工作总结.txt", "\xbb\xe1\xd2\xe9.txt"} {
		w, err := z.CreateHeader(&zip.FileHeader{Name: name, NonUTF8: true})
		must(t, err)
		must(t, errorOf(io.WriteString(w, name)))
	}
	must(t, z.Close())
	return map[string]string{"a.zip": b.String()}
}

// registerUnder registers an accepted submission of one record without its list, and with the rules that a release has sealed.
func (c *testCentre) registerUnder(t *testing.T, id digest.Digest, rules string) {
	state := c.Ledger.State()
	keys, err := c.Keys.Signing()
	must(t, err)

	c.Snapshotted(t, id, func(command *registrypb.RegisterSubmission) {
		n := command.GetRecords()[0]
		hidden, err := c.Keys.OpenHidden(n.GetSealed())
		must(t, err)

		hidden.Fields[keyring.SealedRules] = rules
		hidden.Fields[keyring.HiddenEndorsement], err = keys.SignFor(state, state.Size(), hidden.Endorsed(&registrypb.Record{
			Authority: command.GetAuthority(), Submission: id.Bytes(), Registrant: command.GetRegistrant(),
			ReceivedAtMillis: command.GetReceivedAtMillis(), Class: command.GetClass(), Content: n,
		}))
		must(t, err)

		plain, err := hidden.Encode()
		must(t, err)
		n.Sealed, err = identity.Seal(plain, c.Keys.Own().Recipient())
		must(t, err)
	})
	c.Register(t)
}

// wantItems lists the items of a submission's only record, and opens each of their files.
func (c *testCentre) wantItems(t *testing.T, id digest.Digest, want []string) {
	t.Helper()
	c.ListItems(t)
	rec := c.RecordsOf(t, id)[0]
	if got := c.itemsOf(t, rec); !slices.Equal(got, want) {
		t.Errorf("items:\n got %q\nwant %q", got, want)
	}

	payload, err := c.Lists.OpenPayload(t.Context(), rec)
	must(t, err)
	defer payload.Close()

	must(t, c.Lists.Each(t.Context(), rec, func(_ item.ID, it *item.Item) error {
		file, err := payload.Open(it.Files[0])
		if err != nil {
			return err
		}
		return file.Close()
	}))
}

func TestARecordKeepsItsItemsAndPaths(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	folder := map[string]string{"Thumbs.db": "图", "通知.txt": "一"}

	for _, tt := range []struct {
		name, form, rules string // no rules are sealed anew for "present"
		files             map[string]string
		want              []string
	}{
		{"a ZIP file now", "zip", "present", zipOfMacAndWindows(t), []string{
			"beside: ._工作总结||||a.zip/__MACOSX/._工作总结.txt", "会议||||a.zip/会议.txt", "工作总结||||a.zip/工作总结.txt",
		}},
		{"a ZIP file of release 0.6", "zip", "2", zipOfMacAndWindows(t), []string{
			"._宸ヤ綔鎬荤粨||||a.zip/__MACOSX/._宸ヤ綔鎬荤粨.txt", "会议||||a.zip/会议.txt", "宸ヤ綔鎬荤粨||||a.zip/宸ヤ綔鎬荤粨.txt",
		}},
		{"a folder now", "", "present", folder, []string{"通知||||通知.txt"}},
		{"a folder of release 0.6", "", "", folder, []string{"Thumbs||||Thumbs.db", "通知||||通知.txt"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c, record := newTestCentre(t), intake.Record{Title: "收文", Form: tt.form}
			id := c.Submitted(t, record, tt.files)
			c.Accept(t, id)

			// The list is made from the stored record, as after its loss.
			if tt.rules == "present" {
				c.Snapshotted(t, id, func(*registrypb.RegisterSubmission) {})
				c.Register(t)
			} else {
				c.registerUnder(t, id, tt.rules)
			}
			c.wantItems(t, id, tt.want)

			// The record is lost, and its list is made from what the unit submits again.
			c.LosePacks(t)
			must(t, c.Repos.Close(fixture.Owned, "its packs are lost"))
			c.Losses.Mark(c.RecordsOf(t, id)[0], true)
			c.EmptyQuarantine(t)

			c.Accept(t, c.Submitted(t, record, tt.files))
			c.Register(t)
			if c.RecordsOf(t, id)[0].GetRelocatedAtMillis() == 0 {
				t.Fatal("the record was not stored again")
			}
			c.wantItems(t, id, tt.want)
		})
	}
}
