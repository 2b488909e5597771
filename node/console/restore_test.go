package console

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"context"
	"io"
	"mime"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/chunkstore/digest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// usesNode sends its replies to a restore, and refuses the rest.
type usesNode struct {
	nodepb.UsesClient
	grpc.ClientStream
	replies []*nodepb.RestoreReply
}

func (n *usesNode) Restore(context.Context, *nodepb.RestoreRequest, ...grpc.CallOption) (nodepb.Uses_RestoreClient, error) {
	return n, nil
}

func (n *usesNode) Recv() (r *nodepb.RestoreReply, _ error) {
	if len(n.replies) == 0 {
		return nil, io.EOF
	}
	r, n.replies = n.replies[0], n.replies[1:]
	return r, nil
}

func (*usesNode) Confirm(context.Context, *nodepb.ConfirmRestoreRequest, ...grpc.CallOption) (*nodepb.Restored, error) {
	return nil, nil
}

func (*usesNode) Plan(context.Context, *nodepb.RestoreRequest, ...grpc.CallOption) (*nodepb.RestorePlan, error) {
	return nil, status.Error(codes.NotFound, "no such record")
}

func (*usesNode) Decide(context.Context, *nodepb.DecideUseRequest, ...grpc.CallOption) (*nodepb.Use, error) {
	return nil, status.Error(codes.InvalidArgument, "no reason")
}

func (*usesNode) Show(context.Context, *nodepb.ShowUseRequest, ...grpc.CallOption) (*nodepb.Use, error) {
	return &nodepb.Use{State: "open"}, nil
}

func (*usesNode) List(context.Context, *nodepb.ListUsesRequest, ...grpc.CallOption) (*nodepb.ListUsesReply, error) {
	return &nodepb.ListUsesReply{}, nil
}

func (n *usesNode) post(query string, page func(*console, *visit) error) *httptest.ResponseRecorder {
	w, c := httptest.NewRecorder(), &console{Client: &rpc.Client{Uses: n}, me: &nodepb.MeReply{Role: "custodian"}}
	c.serve(w, httptest.NewRequest("POST", "/?"+query, nil), func(c *console, v *visit) error {
		v.units = &nodepb.MeReply{}
		return page(c, v)
	})
	return w
}

func TestRecordDownloadsAsAZipNamedAfterIt(t *testing.T) {
	number, content := registry.Number{Authority: "330102", Year: 2026, Serial: 1}.String(), []byte("正文")
	node := func(records uint64) *usesNode {
		start := &nodepb.RestoreStart{Restore: "01", Records: records, FirstNumber: number, FirstTitle: "收文/发文: 2024?"}
		file := &nodepb.RestoredFile{Number: number, Path: "data/正文.txt", SizeBytes: uint64(len(content)),
			Sha256: digest.Of(content).Bytes(), Sm3: digest.OfSM3(content).Bytes()}
		return &usesNode{replies: []*nodepb.RestoreReply{
			{Part: &nodepb.RestoreReply_Start{Start: start}}, {Part: &nodepb.RestoreReply_File{File: file}},
			{Part: &nodepb.RestoreReply_Data{Data: content}}, {Part: &nodepb.RestoreReply_End{End: &nodepb.RestoreEnd{}}},
		}}
	}
	nameOf := func(w *httptest.ResponseRecorder) string {
		_, params, _ := mime.ParseMediaType(w.Header().Get("Content-Disposition"))
		return params["filename"]
	}
	w := node(1).post("", (*console).restore)
	z, err := zip.NewReader(bytes.NewReader(w.Body.Bytes()), int64(w.Body.Len()))
	if want := number + " 收文_发文_ 2024_.zip"; err != nil || nameOf(w) != want || z.File[0].Name != number+"/data/正文.txt" {
		t.Errorf("the download is %q, %v; want %q with the file", nameOf(w), err, want)
	}
	w = node(3).post("as=tar", (*console).restore)
	if h, err := tar.NewReader(w.Body).Next(); err != nil || !strings.HasSuffix(nameOf(w), "等 3 批.tar") {
		t.Errorf("a program that asks for tar gets %q with %v, %v", nameOf(w), h, err)
	}

	broken, flipped := node(1), node(1)
	broken.replies = broken.replies[:3]
	flipped.replies[2] = &nodepb.RestoreReply{Part: &nodepb.RestoreReply_Data{Data: append([]byte{content[0] ^ 1}, content[1:]...)}}
	for name, n := range map[string]*usesNode{"without its end": broken, "with a flipped bit": flipped} {
		func() {
			defer func() {
				if p := recover(); p != http.ErrAbortHandler {
					t.Errorf("a restore %s gives %v; want the connection ended", name, p)
				}
			}()
			n.post("", (*console).restore)
		}()
	}
}

func TestRefusalStandsAtItsFieldAndKeepsWhatWasTyped(t *testing.T) {
	id := "id=" + strings.Repeat("a", 32)
	for _, tt := range []struct {
		page               func(*console, *visit) error
		query, field, kept string
	}{
		{(*console).requestUse, id + "&numbers=4301&purpose=核对&recipient=王&basis=函", "numbers", `value="核对"`},
		{(*console).requestUse, id + "&all=on&purpose=核对&recipient=王", "basis", `name="all" checked`},
		{(*console).planRestore, "numbers=4301&reason=原件损毁", "numbers", `value="原件损毁"`},
		{(*console).planRestore, "numbers=4301", "numbers", "“4301”不完整或有误"},
		{(*console).decideUse, "verdict=refuse", "reason", `value="refuse"`},
	} {
		w := (&usesNode{}).post(tt.query, tt.page)
		marked := regexp.MustCompile(`name="(\w+)"[^>]* aria-invalid`).FindAllStringSubmatch(w.Body.String(), -1)
		if w.Code/100 != 4 || len(marked) != 1 || marked[0][1] != tt.field || !strings.Contains(w.Body.String(), tt.kept) {
			t.Errorf("%s: status %d, marked %q; want %s marked, and %s:\n%s", tt.query, w.Code, marked, tt.field, tt.kept, w.Body)
		}
	}
}
