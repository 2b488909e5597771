package gateway

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// An upload is Submissions/Submit and Supply for clients that send plain bytes: the description first, then file by file, each from where it broke off.

const (
	headerSignature = "Dengbei-Signature"
	headerOffset    = "Upload-Offset"
	headerFiles     = "Upload-Files"
	pieceBytes      = 256 << 10
)

func uploadRoutes() []Route {
	describe := func(text string, more ...parameter) func(*operation) {
		return func(o *operation) { o.Description, o.Parameters = text, more }
	}
	id := parameter{"id", "path", "of the submission", true, &schema{Type: "string"}}
	number := func(name, in, text string) parameter {
		return parameter{name, in, text, in == "path", &schema{Type: "integer"}}
	}
	return []Route{
		{http.MethodPost, "uploads", "Submissions/Submit", mediaBytes, (*exchange).announce, describe(
			"Announces a submission by its description (docs/formats/submission.md). The same one again changes nothing.",
			parameter{headerSignature, "header", "the registrant's signature over the submission statement, base64", true, &schema{Type: "string"}})},
		{http.MethodGet, "uploads/{id}", "Submissions/Supply", "", (*exchange).lacking, describe(
			"Lists the first files that are lacking, each with the byte at which it goes on. Once none is, the answer has the receipt.", id)},
		{http.MethodPatch, "uploads/{id}", "Submissions/Supply", mediaBytes, (*exchange).supplyMany, func(o *operation) {
			describe("Takes the rest of the first files that are lacking, one after the other with nothing between them. It needs Content-Length.", id,
				number(headerFiles, "header", "how many files the body holds; default 1"))(o)
			o.ID += "_Many"
		}},
		{http.MethodPatch, "uploads/{id}/{record}/{file}", "Submissions/Supply", mediaBytes, (*exchange).supply, describe(
			"Takes the rest of a file. What has come before a break stays. The answer to the last file has the receipt.", id,
			number("record", "path", "its place in the description, from 0"), number("file", "path", "its place in the record, from 0"),
			number(headerOffset, "header", "the byte of the file with which the body begins; default 0"))},
	}
}

type delivery = nodepb.Submissions_SubmitClient

// deliver sends the body in pieces, and returns the answer.
func (x *exchange) deliver(stream delivery, wrap func(piece []byte, last bool) *nodepb.SubmitRequest) (*nodepb.SubmitReply, error) {
	for size, last := strangerBytes, false; !last; size = pieceBytes {
		piece := make([]byte, size)
		n, broken := io.ReadFull(x.body, piece)
		last = broken == io.EOF || broken == io.ErrUnexpectedEOF
		if err := stream.Send(wrap(piece[:n], last)); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
		if broken != nil && !last {
			return nil, broken
		}
	}
	return lastReply(stream)
}

func lastReply(stream delivery) (last *nodepb.SubmitReply, err error) {
	for err = stream.CloseSend(); err == nil; {
		var r *nodepb.SubmitReply
		if r, err = stream.Recv(); err == nil {
			last = r
		}
	}
	return last, unlessEnded(err)
}

func (x *exchange) announce() error {
	signature, err := base64.StdEncoding.DecodeString(x.r.Header.Get(headerSignature))
	if err != nil {
		return fmt.Errorf("%s: want base64 on one line: %w", headerSignature, rpc.ErrInvalid)
	}
	stream, err := x.client.Submissions.Submit(x.r.Context())
	if err != nil {
		return err
	}
	return x.answer(x.deliver(stream, func(piece []byte, last bool) *nodepb.SubmitRequest {
		a := &nodepb.Announcement{Submission: piece, More: !last, Signature: signature, FilesLater: true}
		return &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Announcement{Announcement: a}}
	}))
}

// goOn begins a part of the submission in the path, and returns the first reply.
func (x *exchange) goOn(brief bool) (delivery, *nodepb.SubmitReply, error) {
	stream, err := x.client.Submissions.Supply(x.r.Context())
	if err == nil {
		c := &nodepb.Continuation{Submission: strings.ToValidUTF8(x.path["id"], "?"), Brief: brief}
		err = unlessEnded(stream.Send(&nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Continuation{Continuation: c}}))
	}
	if err != nil {
		return nil, nil, err
	}
	first, err := stream.Recv()
	return stream, first, err
}

func (x *exchange) lacking() error {
	stream, first, err := x.goOn(false)
	if err != nil || first.GetLacking() == nil {
		return x.answer(first, err)
	}
	reply, err := lastReply(stream)
	if reply != nil {
		reply.Lacking = first.GetLacking()
	}
	return x.answer(reply, err)
}

func (x *exchange) supply() error {
	record, err1 := strconv.ParseUint(x.path["record"], 10, 32)
	file, err2 := strconv.ParseUint(x.path["file"], 10, 32)
	offset, err3 := strconv.ParseUint(cmp.Or(x.r.Header.Get(headerOffset), "0"), 10, 64)
	if errors.Join(err1, err2, err3) != nil {
		return fmt.Errorf("record, file and %s are numbers: %w", headerOffset, rpc.ErrInvalid)
	}
	stream, reply, err := x.goOn(true)
	if err != nil || reply.GetLacking() == nil {
		return x.answer(reply, err)
	}
	want := &nodepb.LackingFile{Record: uint32(record), File: uint32(file)}
	lacks := names(reply.GetLacking(), want)
	for reply.GetLacking().GetMore() {
		if reply, err = stream.Recv(); err != nil {
			return err
		}
		lacks = names(reply.GetLacking(), want) || lacks
	}
	if !lacks {
		return newProblem(http.StatusConflict, "NOT_LACKING", "this file is here already, or not in the description: ask what is lacking")
	}
	if offset != want.GetOffset() {
		x.w.Header().Set(headerOffset, strconv.FormatUint(want.GetOffset(), 10))
		return newProblem(http.StatusConflict, "OFFSET", fmt.Sprintf("this file goes on at byte %d: send it from there", want.GetOffset()))
	}
	return x.answer(x.deliver(stream, func(piece []byte, last bool) *nodepb.SubmitRequest {
		f := &nodepb.FileData{Record: want.GetRecord(), File: want.GetFile(), Data: piece, Last: last}
		return &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: f}}
	}))
}

// supplyMany spares a submission of many small files one request, and one reading of its description, for each.
func (x *exchange) supplyMany() error {
	count, err := strconv.ParseUint(cmp.Or(x.r.Header.Get(headerFiles), "1"), 10, 31)
	if err != nil {
		return fmt.Errorf("%s is a number: %w", headerFiles, rpc.ErrInvalid)
	}
	stream, reply, err := x.goOn(false)
	if err != nil || reply.GetLacking() == nil {
		return x.answer(reply, err)
	}
	files := reply.GetLacking().GetFiles()
	for reply.GetLacking().GetMore() {
		if reply, err = stream.Recv(); err != nil {
			return err
		}
	}
	files = files[:min(len(files), int(count))]
	var size int64
	for _, f := range files {
		size += int64(f.GetSizeBytes() - f.GetOffset())
	}
	if len(files) != int(count) || size != x.r.ContentLength {
		return newProblem(http.StatusConflict, "OFFSET", "the body is not the rest of the first files that are lacking: ask what is lacking")
	}
	for _, f := range files {
		if err := x.sendFile(stream, f); errors.Is(err, io.EOF) {
			break // the node has ended the call, and says why
		} else if err != nil {
			return err
		}
	}
	return x.answer(lastReply(stream))
}

// sendFile passes the rest of one file on from the body.
func (x *exchange) sendFile(stream delivery, f *nodepb.LackingFile) error {
	for left, last := f.GetSizeBytes()-f.GetOffset(), false; !last; {
		piece := make([]byte, min(left, pieceBytes))
		n, broken := io.ReadFull(x.body, piece)
		left -= uint64(n)
		last = left == 0
		data := &nodepb.FileData{Record: f.GetRecord(), File: f.GetFile(), Data: piece[:n], Last: last}
		if err := stream.Send(&nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: data}}); err != nil {
			return err
		}
		if broken != nil {
			return newProblem(http.StatusRequestTimeout, "BODY", "the body broke off or came too slowly: ask what is lacking")
		}
	}
	return nil
}

// names reports whether a brief list has a file, and fills in where that goes on.
func names(list *nodepb.Lacking, f *nodepb.LackingFile) bool {
	for _, begun := range list.GetFiles() {
		if begun.GetRecord() == f.GetRecord() && begun.GetFile() == f.GetFile() {
			f.Offset = begun.GetOffset()
		}
	}
	for run := range slices.Chunk(list.GetRuns(), 3) {
		if run[0] == f.GetRecord() && run[1] <= f.GetFile() && f.GetFile() < run[1]+run[2] {
			return true
		}
	}
	return false
}
