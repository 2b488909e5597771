package importplan

import (
	"cmp"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/clip"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// The kinds of problems.
const (
	KindClassified        = "classified"
	KindQuestion          = "question"
	KindAfterDeletion     = "after_deletion"
	KindNoFiles           = "no_files"
	KindNoRow             = "no_row"
	KindRepeatedCode      = "repeated_code"
	KindSharedFile        = "shared_file"
	KindPageCount         = "page_count"
	KindBadValue          = "bad_value"
	KindBadFile           = "bad_file"
	KindLink              = "link"
	KindUnreadable        = "unreadable"
	KindInspection        = "inspection"
	KindAlreadyRegistered = "already_registered"
	KindChanged           = "changed"
	KindGone              = "gone"
	KindVolume            = "volume"
	KindSkipped           = "skipped"
	KindUnchecked         = "unchecked"
	KindAlike             = "alike"
)

// kinds is the order in which problems are listed. Their places are stored, so a new one comes last.
var kinds = []string{KindClassified, KindQuestion, KindAfterDeletion, KindNoFiles, KindNoRow, KindRepeatedCode, KindSharedFile, KindPageCount,
	KindBadValue, KindBadFile, KindLink, KindUnreadable, KindInspection, KindAlreadyRegistered, KindChanged, KindGone, KindVolume, KindSkipped,
	KindUnchecked, KindAlike}

// firstKind is the number under which kinds[0] is stored. From 2 to 127 a number takes one byte, as does its negative.
const firstKind = 2

func kindNumber(kind string) (int, error) {
	if at := slices.Index(kinds, kind); at >= 0 {
		return firstKind + at, nil
	}
	return 0, fmt.Errorf("kind of problem %.40q: want one of %s: %w", kind, strings.Join(kinds, ", "), rpc.ErrInvalid)
}

// NewProblem returns a problem for an [Outcome]. path may be empty, and detail nil.
func NewProblem(kind, path string, detail error) *nodepb.ImportProblem {
	p := &nodepb.ImportProblem{Kind: kind, Path: path}
	if detail != nil {
		m := message.Of(detail)
		p.Detail, p.DetailParts = strings.ToValidUTF8(m.Text, "\uFFFD"), rpc.PartsOf(m)
	}
	return p
}

// Sizes of a page of problems.
const (
	defaultPageSize = 100
	maxPageSize     = 2000
	maxPageBytes    = 2 << 20 // half of what a gRPC message takes
	sealedGrowth    = 4       // a detail has the values of a change several times
)

// Problems returns a page of problems, kind by kind. Those of an item that is or was registered have no code, title or path.
func (p *Plan) Problems(request *nodepb.ListImportProblemsRequest) (*nodepb.ListImportProblemsReply, error) {
	kind, lastKind, after := firstKind, firstKind+len(kinds)-1, int64(0)
	var err error
	if request.GetKind() != "" {
		if kind, err = kindNumber(request.GetKind()); err != nil {
			return nil, err
		}
		lastKind = kind
	}
	if token := request.GetPageToken(); token != "" {
		var from int
		if _, err := fmt.Sscanf(token, "%d-%d", &from, &after); err != nil || from < kind || from > lastKind {
			return nil, fmt.Errorf("page token %.40q: %w", token, rpc.ErrInvalid)
		}
		kind = from
	}
	which, args := "problem p INDEXED BY problem_kind LEFT JOIN item i ON i.id = p.item", []any{}
	if request.GetItem() != "" {
		key, err := ParseKey(request.GetItem())
		if err != nil {
			return nil, err
		}
		which, args = "item i CROSS JOIN problem p INDEXED BY problem_item ON i.id = p.item AND p.item > 0 AND i.key = ?", []any{key[:]}
	}
	query := `SELECT p.id, p.body, i.key, i.line, i.record, s.catalogue, s.name,
		(SELECT list FROM content c WHERE c.item = p.item AND NOT c.files)
		FROM ` + which + " LEFT JOIN sheet s ON s.id = i.sheet WHERE p.kind = ? AND p.id > ? ORDER BY p.id LIMIT ?"

	p.mu.Lock()
	defer p.mu.Unlock()
	reply, size, room := &nodepb.ListImportProblemsReply{}, int(min(cmp.Or(request.GetPageSize(), defaultPageSize), maxPageSize)), maxPageBytes
	for ; kind <= lastKind && reply.NextPageToken == ""; kind, after = kind+1, 0 {
		err := each(p.db, query, append(slices.Clip(args), kind, after, size+1), func(rows *sql.Rows) error {
			if len(reply.Problems) == size || room < 0 {
				reply.NextPageToken = fmt.Sprintf("%d-%d", kind, after)
				return nil
			}
			problem, err := scanProblem(rows, &after)
			reply.Problems, room = append(reply.Problems, problem), room-proto.Size(problem)-sealedGrowth*len(problem.GetSealedChange())
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("list the problems of the plan: %w", err)
		}
	}
	return reply, nil
}

func scanProblem(rows *sql.Rows, id *int64) (*nodepb.ImportProblem, error) {
	var (
		body, key, content       []byte
		line                     sql.NullInt32
		record, catalogue, sheet sql.NullString
		p                        = &nodepb.ImportProblem{}
	)
	if err := rows.Scan(id, &body, &key, &line, &record, &catalogue, &sheet, &content); err != nil {
		return nil, err
	}
	if err := proto.Unmarshal(body, p); err != nil {
		return nil, err
	}
	if len(key) == len(Key{}) && (p.Kind != KindClassified || p.Detail != "") { // a row with a secrecy level has no detail
		p.Item = Key(key).String()
	}
	if texts := unpack(content); len(texts) >= 2 {
		p.Code, p.Title = short(texts[0]), clip.Bytes(texts[1], 1000)
	}
	p.Catalogue, p.Sheet = cmp.Or(p.Catalogue, catalogue.String), cmp.Or(p.Sheet, sheet.String)
	p.Row, p.Record = cmp.Or(uint32(line.Int32), p.Row), cmp.Or(p.Record, record.String)
	return p, nil
}
