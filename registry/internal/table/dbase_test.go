package table

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// writeAndRead writes tables with Python's dbf, and prints what dbfread reads of each, in the spelling of this package.
const writeAndRead = `
import datetime as dt, decimal, json, sys, dbf, dbfread
day, long = dt.date(1985, 3, 1), "第一行\r\n" + "很长的备注" * 200
common = [("J1-1", "关于招工的通知", 12, day, True, long), ("J1-2", "", None, None, False, ""), ("J1-3", "删", 1, day, True, "删"), ("J1-4", "甲", -3, day, None, "短")]
fields = "dh C(10); tm C(40); ys N(4,0); rq D; sfsm L; bz M"
binary = [(1985, dt.datetime(1985, 3, 1), 0.1, decimal.Decimal("12.5")), (0, None, -2.0, decimal.Decimal("-0.0001")), (1, None, 0.0, 0),
          (-7, dt.datetime(1949, 10, 1, 15, 4, 5), 1e10, 3)]
tables = {"db3": ("db3", "cp936", fields, common), "fp": ("fp", "cp936", fields, common),
          "vfp": ("vfp", "cp936", fields + "; nd I; sj T; x B; je Y", [a + b for a, b in zip(common, binary)]),
          "null": ("vfp", "cp936", "dh C(5); tm C(5) null; mj C(5) null", [("a", dbf.Null, "机密"), ("b", "乙", dbf.Null)]),
          "western": ("vfp", "cp1252", "tm C(20); bz M", [("Crème brûlée", "Rössle")])}
def cell(v):
    if v is None: return ""
    if isinstance(v, bool): return "T" if v else "F"
    if isinstance(v, dt.datetime): return str(v).removesuffix(" 00:00:00")
    if isinstance(v, dt.date): return v.strftime("%Y%m%d")
    if isinstance(v, (float, decimal.Decimal)): return ("%.4f" % v).rstrip("0").rstrip(".")
    return str(v)
read = {}
for name, (kind, page, spec, rows) in tables.items():
    path = f"{sys.argv[1]}/{name}.dbf"
    with dbf.Table(path, spec, dbf_type=kind, codepage=page) as t:
        for row in rows: t.append(row)
        if len(rows) > 2: dbf.delete(t[2])
    t = dbfread.DBF(path, lowernames=False, encoding=page)
    names = [f.name for f in t.fields if f.type != "0"]
    read[path] = [names] + [[cell(r[n]) for n in names] for r in t]
json.dump(read, sys.stdout)
`

func TestDBaseReadsAsDbfreadDoes(t *testing.T) {
	const python = "/usr/bin/python3"
	if err := exec.Command(python, "-c", "import dbf, dbfread").Run(); err != nil {
		t.Skipf("python3-dbf and python3-dbfread are needed: %v", err)
	}
	var said strings.Builder
	cmd := exec.CommandContext(t.Context(), python, "-c", writeAndRead, t.TempDir())
	cmd.Stderr = &said
	out, err := cmd.Output()
	var tables map[string][][]string
	if err := errors.Join(err, json.Unmarshal(out, &tables)); err != nil || len(tables) != 5 {
		t.Fatalf("%d tables, %v: %s", len(tables), err, &said)
	}

	for path, want := range tables {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		memo, _ := os.ReadFile(strings.TrimSuffix(path, ".dbf") + MemoExtension(content)) // one table has none
		sheets, err := ReadWithMemo(t.Context(), content, memo, new(Budget(MaxMemory)))
		if err != nil {
			t.Fatalf("%s: %v", filepath.Base(path), err)
		}

		got := slices.DeleteFunc(sheets[0].Rows, func(cells []string) bool { return cells == nil })
		for i := range got {
			got[i] = append(got[i], make([]string, len(want[0])-len(got[i]))...)
		}
		if !slices.EqualFunc(got, want, slices.Equal) || len(sheets[0].unread) > 0 {
			t.Errorf("%s = %q, with %v unread; want %q", filepath.Base(path), got, sheets[0].unread, want)
		}
	}
}

// dbaseOf returns a table with fields such as "MJ I 4 2": name, type, length and flags. Each record begins with its mark of deletion.
func dbaseOf(version byte, fields string, records ...string) []byte {
	out, size := make([]byte, dbaseBlock), 1
	for f := range strings.SplitSeq(fields, ",") {
		var name, kind string
		var length int
		d := make([]byte, dbaseBlock)
		fmt.Sscan(f, &name, &kind, &length, &d[18]) // most have no flags
		copy(d, name)
		d[11], d[16], d[17] = kind[0], byte(length), byte(length>>8)
		out, size = append(out, d...), size+length
	}
	if out = append(out, '\r'); isOneOf(version, visualFoxPro) {
		out = append(out, make([]byte, backlinkBytes)...)
	}

	out[0] = version
	binary.LittleEndian.PutUint32(out[4:], uint32(len(records)))
	binary.LittleEndian.PutUint16(out[8:], uint16(len(out)))
	binary.LittleEndian.PutUint16(out[10:], uint16(size))
	return append(out, strings.Join(records, "")...)
}

// memoOf returns a memo file with the beginning of its header, and what stands from byte 512 on.
func memoOf(header, blocks string) []byte {
	return []byte(header + strings.Repeat("\x00", memoHeaderBytes-len(header)) + blocks)
}

const (
	foxProHeader = "\x00\x00\x00\x00\x00\x00\x00\x40" // blocks of 64 bytes
	firstMemo    = "\x08\x00\x00\x00"
)

func TestDBaseFields(t *testing.T) {
	for name, tt := range map[string]struct {
		content, memo []byte
		want          string // the rows below the headings, what is unread, and what is omitted
	}{
		"varchar and null": {
			content: dbaseOf(0x32, "A I 4,B V 4 2,C I 4 2,_NullFlags 0 1 5", " \x01\x00\x00\x00ab\x00\x02\x00\x00\x00\x00\x05", " \x02\x00\x00\x00abcd\x00\x00\x00\x00\x00",
				" \x03\x00\x00\x00    \x04\x00\x00\x00\x06"),
			want: "[[1 ab] [2 abcd 0] [3  4]] [] []",
		},
		"empty dates": {
			content: dbaseOf(0x31, "A D 8,B T 8,C L 1", " 00000000\xab\xd9\x24\x00\x00\x00\x00\x00T", " 18991230        F"),
			want:    "[[  T] [  F]] [] []",
		},
		"a memo of dBASE IV": {
			content: dbaseOf(0x8B, "A M 10", "          2"),
			memo:    memoOf(strings.Repeat("\x00", 21)+"\x01", "\xFF\xFF\x08\x00\x0B\x00\x00\x00newold"),
			want:    "[[new]] [] []",
		},
		"a long text of Clipper": {content: dbaseOf(3, "A C 300,B C 1", " a"+strings.Repeat(" ", 299)+"b"), want: "[[a b]] [] []"},
		"no memo file": {
			content: dbaseOf(0x30, "A C 1,B M 4", " a"+firstMemo, " b\x00\x00\x00\x00", "  "+firstMemo),
			want:    "[[a] [b]] [{1 no_memo_file [1 3]}] [{3 unreadable}]",
		},
		"a memo file that is cut off": {
			content: dbaseOf(0x30, "A C 1,B M 4", " a"+firstMemo), memo: memoOf(foxProHeader, "\x00\x00\x00\x01\x00\x00\x00\x09cut"),
			want: "[[a]] [{1 broken [1]}] []",
		},
		"an object and an unknown type": {
			content: dbaseOf(0x30, "A C 1,B G 4,C X 1", " a"+firstMemo+"x", " b\x00\x00\x00\x00 "),
			want:    "[[a] [b]] [{1 no_text [1]} {2 unknown_type [1]}] []",
		},
		"deleted and uncounted records": {content: append(dbaseOf(3, "A C 1", "*a", " b"), " c\x1A"...), want: "[[] [b]] [] [{1 deleted} {3 uncounted}]"},
	} {
		sheets, err := ReadWithMemo(t.Context(), tt.content, tt.memo, new(Budget(MaxMemory)))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if got := fmt.Sprint(sheets[0].Rows[1:], sheets[0].unread, sheets[0].omitted); got != tt.want {
			t.Errorf("%s = %s; want %s", name, got, tt.want)
		}
	}
}

func FuzzDBaseWithMemo(f *testing.F) {
	f.Add(dbaseOf(0x32, "TM V 2 2,BZ M 4,SJ T 8,_NullFlags 0 1", " a\x01"+firstMemo+"\xab\xd9\x25\x00\x00\x00\x00\x00\x01"), memoOf(foxProHeader, "\x00\x00\x00\x01\x00\x00\x00\x01a"))
	f.Add(dbaseOf(0x83, "DH C 1,TM M 10", " 1         1"), memoOf("", "a\x1A"))
	f.Fuzz(func(t *testing.T, content, memo []byte) {
		if !isDBase(content) {
			return
		}
		sheets, err := ReadWithMemo(t.Context(), content, memo, new(Budget(1<<20)))
		if err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrTooLarge) && !errors.Is(err, ErrEncrypted) {
			t.Errorf("ReadWithMemo: %v", err)
		}
		for KeepRows(sheets); len(sheets) > 0; sheets = sheets[1:] {
			sheets[0].Layout(nil)
		}
	})
}
