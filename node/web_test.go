package node

import (
	"bytes"
	"net/http/httptest"
	"strings"
	"testing"

	"filippo.io/torchwood"
	"golang.org/x/mod/sumdb/tlog"
)

// What the web port serves of the log is read and verified by a client library that knows nothing of ours, while the log grows.
func TestIndependentClientReadsTheLog(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.BeginLog(t)
	p := c.services.Checkpoint.NewPublisher()
	server := httptest.NewServer(c.webHandler())
	defer server.Close()
	fetcher, err := torchwood.NewTileFetcher(server.URL+"/log/", torchwood.WithHTTPClient(server.Client()))
	if err != nil {
		t.Fatal(err)
	}
	client, err := torchwood.NewClient(fetcher)
	if err != nil {
		t.Fatal(err)
	}
	published := func() tlog.Tree {
		t.Helper()
		if err := p.Publish(t.Context()); err != nil {
			t.Fatal(err)
		}
		p.Wait()
		policy, err := c.ledger.State().Policy()
		if err != nil {
			t.Fatal(err)
		}
		var plain []string // C2SP knows no authorities
		for line := range strings.Lines(string(policy.Format())) {
			if !strings.HasPrefix(line, "authority ") {
				plain = append(plain, line)
			}
		}
		theirs, err := torchwood.ParsePolicy([]byte(strings.Join(plain, "")))
		if err != nil {
			t.Fatal(err)
		}
		signed, err := fetcher.ReadEndpoint(t.Context(), "checkpoint")
		if err != nil {
			t.Fatal(err)
		}
		cp, _, err := torchwood.VerifyCheckpoint(signed, theirs)
		if err != nil {
			t.Fatal(err)
		}
		return cp.Tree
	}
	var before tlog.Tree
	for _, records := range []int{1, 199, 55, 256, 1} { // with the policy 2, 201, 256, 512, 513: around full tiles
		size := c.Grow(t, records)
		tree := published()
		if tree.N != int64(size) {
			t.Fatalf("checkpoint of size %d; want %d", tree.N, size)
		}
		read := int64(0)
		for i, entry := range client.AllEntries(t.Context(), tree, 0) {
			if leaf, err := c.ledger.State().Leaf(uint64(i)); err != nil || !bytes.Equal(entry, leaf) {
				t.Errorf("entry %d of %d = %x; want %x, %v", i, size, entry, leaf, err)
			}
			read++
		}
		if err := client.Err(); err != nil || read != tree.N {
			t.Errorf("%d of %d entries, %v", read, tree.N, err)
		}
		if _, _, err := client.Entry(t.Context(), tree, tree.N/2); err != nil {
			t.Error(err)
		}
		if before.N > 0 {
			// The older tree is proven from tiles that are served now.
			proof, err := tlog.ProveTree(tree.N, before.N, torchwood.TileHashReaderWithContext(t.Context(), tree, fetcher))
			if err == nil {
				err = tlog.CheckTree(proof, tree.N, tree.Hash, before.N, before.Hash)
			}
			if err != nil {
				t.Errorf("size %d does not follow on %d: %v", tree.N, before.N, err)
			}
			if _, _, err := client.Entry(t.Context(), before, before.N-1); err != nil {
				t.Errorf("a client that still has the checkpoint of size %d: %v", before.N, err)
			}
		}
		before = tree
	}
}
