package ledger

import (
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"net/url"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// The file of a restriction holds its command, and is named TIME,KIND,SUBJECT,KEY,CRC.restriction. The name alone says what is restricted,
// so that damage to the content opens nothing.
const restrictionSuffix = ".restriction"

// RestrictionKind says what a restriction does. It is part of a file's name: add, never rename.
type RestrictionKind string

// The kinds.
const (
	Block             RestrictionKind = "block"
	ClassifiedItems   RestrictionKind = "items"
	Hold              RestrictionKind = "hold"
	RevokedBrowser    RestrictionKind = "browser"
	RevokedCredential RestrictionKind = "credential"
)

// keptRestriction is one that the outbox has.
type keptRestriction struct {
	registry.Restriction
	kind    RestrictionKind
	name    string
	content []byte
	refusal error // of the last attempt to register it
}

// kindOf also returns what tells a restriction from others of its subject. The kind is empty for a command that is no restriction.
func kindOf(c *registrypb.Command) (_ RestrictionKind, key []byte) {
	switch {
	case c.GetBlockRecord() != nil:
		return Block, c.GetBlockRecord().GetId()
	case c.GetKeepWork() != nil:
		return ClassifiedItems, nil
	case c.GetHoldRecord() != nil:
		return Hold, c.GetHoldRecord().GetId()
	case len(c.GetChangeBrowsers().GetRevoke()) > 0:
		return RevokedBrowser, c.GetChangeBrowsers().GetRevoke()
	case c.GetPutRegistrant() != nil:
		return RevokedCredential, c.GetPutRegistrant().GetRegistrant().GetCredentialSha256()
	}
	return "", nil
}

func checksum(content []byte) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE(content)) }

func encodeRestriction(x registry.Restriction) (_ keptRestriction, content []byte, err error) {
	kind, key := kindOf(x.Command)
	if kind == "" {
		return keptRestriction{}, nil, fmt.Errorf("command %T restricts nothing: %w", x.Command.GetKind(), registry.ErrMalformed)
	}

	content, err = proto.Marshal(x.Command)
	name := fmt.Sprintf("%015d,%s,%s,%x,%s%s", x.Command.GetAtMillis(), kind, url.QueryEscape(x.Subject), key, checksum(content), restrictionSuffix)
	return keptRestriction{Restriction: x, kind: kind, name: name, content: content}, content, err
}

// decodeRestriction makes of damaged content a command that restricts as much. The registry refuses it, unless the name says all.
func decodeRestriction(centre, name string, content []byte) (_ keptRestriction, ok bool) {
	parts := strings.Split(strings.TrimSuffix(name, restrictionSuffix), ",")
	if len(parts) != 5 {
		return keptRestriction{}, false
	}
	at, errTime := strconv.ParseInt(parts[0], 10, 64)
	subject, errSubject := url.QueryUnescape(parts[2])
	key, errKey := hex.DecodeString(parts[3])
	if errTime != nil || errSubject != nil || errKey != nil {
		return keptRestriction{}, false
	}

	c := &registrypb.Command{}
	x := keptRestriction{Restriction: registry.Restriction{Subject: subject, Command: c}, kind: RestrictionKind(parts[1]), name: name, content: content}
	if checksum(content) == parts[4] {
		return x, proto.Unmarshal(content, c) == nil
	}

	switch c.AtMillis = at; x.kind {
	case Block:
		c.Kind = &registrypb.Command_BlockRecord{BlockRecord: &registrypb.BlockRecord{Authority: centre, Id: key}}
	case ClassifiedItems:
		c.Kind = &registrypb.Command_KeepWork{KeepWork: &registrypb.KeepWork{Authority: centre}}
	case Hold:
		c.Kind = &registrypb.Command_HoldRecord{HoldRecord: &registrypb.HoldRecord{Centre: centre, Id: key}}
	case RevokedBrowser:
		c.Kind = &registrypb.Command_ChangeBrowsers{ChangeBrowsers: &registrypb.ChangeBrowsers{Authority: centre, Registrant: subject, Revoke: key}}
	case RevokedCredential:
		r := &registrypb.Registrant{Id: subject, Authority: centre, CredentialSha256: key}
		c.Kind = &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{Registrant: r}}
	}
	return x, c.GetKind() != nil
}
