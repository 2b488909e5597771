package gateway

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"dengbei/node/identity"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
)

const unitsCredential = "The unit's client.crt and client.key, over TLS 1.3. A description and a request for use also need a signature by its signing.key."

// describedForUnits is the document with what a unit may call. It is OpenAPI 3.1, which can speak of client certificates.
var describedForUnits = sync.OnceValue(func() []byte {
	isForOthers := func(r Route) bool {
		return !slices.Contains(access.Of(access.Full(r.Method)).Roles, identity.Registrant)
	}
	d, unread := describe(slices.DeleteFunc(Routes(), isForOthers))
	for _, operations := range d.Paths {
		for _, o := range operations {
			o.Security = nil // that of the document holds
		}
	}
	d.Schemas["Problem"].Properties["reason"].Description = reasonsTable()

	text, err := json.Marshal(object{
		"openapi": "3.1.0", "info": object{"title": "dengbei for units", "version": "1"}, "paths": d.Paths, "security": []object{{"unit": []string{}}},
		"components": object{"schemas": d.Schemas, "securitySchemes": object{"unit": object{"type": "mutualTLS", "description": unitsCredential}}},
	})
	if err := errors.Join(unread, err); err != nil {
		panic("gateway: " + err.Error()) // all of it is built in
	}
	return text
})

// reasonsTable is Markdown, and no enumeration: a generated client would fail on the first reason that a later release adds.
func reasonsTable() string {
	var b strings.Builder
	b.WriteString("For programs. A reason is never renamed, and others may be added.\n\n| Reason | Status | Meaning |\n|---|---|---|\n")
	for _, e := range rpc.Reasons() {
		p := problemOf(e)
		fmt.Fprintf(&b, "| %s | %d | %s |\n", p.Reason, p.Status, p.Detail)
	}
	return b.String()
}

func serveUnitsDocument(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", mediaJSON)
	_, _ = w.Write(describedForUnits()) // whoever has gone away needs no answer
}
