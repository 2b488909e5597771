package transfer

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"slices"
	"time"

	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// history returns what happened to a record in the elements of PREMIS 3.
func (e *export) history(rec *registrypb.Record) ([]byte, error) {
	lines, _, err := e.c.Ledger.History(e.c.Keys, rec, "", 0)
	if err != nil {
		return nil, err
	}
	events := []*nodepb.RecordEvent{
		{Kind: string(life.Submit), AtMillis: rec.GetReceivedAtMillis(), By: rec.GetRegistrant()},
		{Kind: string(life.Register), AtMillis: rec.GetRegisteredAtMillis(), Centre: rec.GetAuthority()},
	}
	for _, line := range lines {
		events = append(events, ledger.LineOf(e.c.Keys, line))
	}
	if ended := rec.GetEnded(); ended != nil {
		kind := life.Cancel
		if ended.GetSuccessor() != "" {
			kind = life.Amend
		}
		events = append(events, &nodepb.RecordEvent{Kind: string(kind), AtMillis: ended.GetAtMillis(), Centre: ended.GetAuthority(), Note: ended.GetSuccessor()})
	}
	slices.SortStableFunc(events, func(a, b *nodepb.RecordEvent) int { return cmp.Compare(a.GetAtMillis(), b.GetAtMillis()) })
	doc := premis{Version: "3.0", Instance: "http://www.w3.org/2001/XMLSchema-instance",
		Object: premisObject{Type: "representation", IdentifierType: "registration number", Identifier: rec.GetNumber()}}
	for i, event := range events {
		kind, outcome := life.Event(event.GetKind()).PREMIS()
		x := premisEvent{
			IdentifierType: "local", Identifier: fmt.Sprint(rec.GetNumber(), "/", i+1), Type: cmp.Or(kind, event.GetKind()),
			At: time.UnixMilli(event.GetAtMillis()).UTC().Format(time.RFC3339), Detail: event.GetKind(), Outcome: cmp.Or(outcome, "success"),
			AgentType: "local", Agent: cmp.Or(event.GetBy(), event.GetCentre()), ObjectType: doc.Object.IdentifierType, Object: rec.GetNumber(),
		}
		if event.GetCount() > 1 { // an interval of ISO 8601
			x.At += "/" + time.UnixMilli(event.GetLastAtMillis()).UTC().Format(time.RFC3339)
		}
		if event.GetNote() != "" {
			x.Detail += ": " + event.GetNote()
		}
		doc.Events = append(doc.Events, x)
	}
	text, err := xml.MarshalIndent(doc, "", "  ")
	return slices.Concat([]byte(xml.Header), text, []byte("\n")), err
}

type premis struct {
	XMLName  xml.Name      `xml:"http://www.loc.gov/premis/v3 premis"`
	Instance string        `xml:"xmlns:xsi,attr"`
	Version  string        `xml:"version,attr"`
	Object   premisObject  `xml:"object"`
	Events   []premisEvent `xml:"event"`
}

type premisObject struct {
	Type           string `xml:"xsi:type,attr"`
	IdentifierType string `xml:"objectIdentifier>objectIdentifierType"`
	Identifier     string `xml:"objectIdentifier>objectIdentifierValue"`
}

type premisEvent struct {
	IdentifierType string `xml:"eventIdentifier>eventIdentifierType"`
	Identifier     string `xml:"eventIdentifier>eventIdentifierValue"`
	Type           string `xml:"eventType"`
	At             string `xml:"eventDateTime"`
	Detail         string `xml:"eventDetailInformation>eventDetail"`
	Outcome        string `xml:"eventOutcomeInformation>eventOutcome"`
	AgentType      string `xml:"linkingAgentIdentifier>linkingAgentIdentifierType"`
	Agent          string `xml:"linkingAgentIdentifier>linkingAgentIdentifierValue"`
	ObjectType     string `xml:"linkingObjectIdentifier>linkingObjectIdentifierType"`
	Object         string `xml:"linkingObjectIdentifier>linkingObjectIdentifierValue"`
}
