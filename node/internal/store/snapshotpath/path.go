// Package snapshotpath builds and parses the paths at which a snapshot holds the parts of a record. See docs/formats/repository.md.
package snapshotpath

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Dir is a directory at the top of a snapshot.
type Dir string

const (
	Bags        Dir = "records"
	ItemLists   Dir = "items"
	Corrections Dir = "corrections"
	Texts       Dir = "text"
)

// Submission returns the directory of a submission's bags.
func Submission(id digest.Digest) string { return fmt.Sprintf("/%s/%s", Bags, id.Hex()) }

// Bag returns the directory for the bag of a submission's record.
func Bag(id digest.Digest, ordinal int) string { return fmt.Sprintf("%s/%d", Submission(id), ordinal) }

// BagOf returns the directory at which a record's bag is registered.
func BagOf(rec *registrypb.Record) string { return "/" + strings.Trim(rec.GetContent().GetPath(), "/") }

// ItemList returns the file for the item list of a submission's record.
func ItemList(submission []byte, ordinal int) string {
	return fmt.Sprintf("/%s/%x/%d.jsonl", ItemLists, submission, ordinal)
}

// ItemListOf is [ItemList] for a registered record.
func ItemListOf(rec *registrypb.Record) string {
	return ItemList(rec.GetSubmission(), int(rec.GetOrdinal()))
}

// CorrectionsOf returns the file of a record's corrections.
func CorrectionsOf(rec *registrypb.Record) string {
	return fmt.Sprintf("/%s/%s.jsonl", Corrections, rec.GetNumber())
}

// TextOf returns the directory of a record's recognised text.
func TextOf(rec *registrypb.Record) string { return fmt.Sprintf("/%s/%s", Texts, rec.GetNumber()) }

// Path is a parsed path. It names its record either by Number, or by Submission and Ordinal.
type Path struct {
	Dir        Dir
	Number     string
	Submission []byte
	Ordinal    int
	Below      string // the rest of a path that leads into a bag or a directory of text
}

// Parse reports false for a path that belongs to no single record.
func Parse(path string) (Path, bool) {
	top, rest, _ := strings.Cut(strings.Trim(path, "/"), "/")
	name, rest, _ := strings.Cut(rest, "/")

	switch dir := Dir(top); dir {
	case Corrections, Texts:
		number := strings.TrimSuffix(name, ".jsonl")
		if _, err := registry.ParseNumber(number); err == nil {
			return Path{Dir: dir, Number: number, Below: rest}, true
		}
	case Bags, ItemLists:
		position, below, _ := strings.Cut(rest, "/")
		submission, errID := hex.DecodeString(name)
		ordinal, errOrdinal := strconv.Atoi(strings.TrimSuffix(position, ".jsonl"))
		if errID == nil && errOrdinal == nil && ordinal >= 0 {
			return Path{Dir: dir, Submission: submission, Ordinal: ordinal, Below: below}, true
		}
	}
	return Path{}, false
}
