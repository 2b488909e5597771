package fournature

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"os"
	"reflect"
	"testing"

	"github.com/google/jsonschema-go/jsonschema"
	"go.yaml.in/yaml/v3"

	"dengbei/chunkstore/digest"
)

var update = flag.Bool("update", false, "write the published schema of reports anew")

// TestPublishedSchema: the schema that others read reports by is that of the reports, and one with findings is valid by it.
func TestPublishedSchema(t *testing.T) {
	const file = "../../../docs/formats/inspection-report.schema.json"
	one := func(words ...any) *jsonschema.Schema { return &jsonschema.Schema{Type: "string", Enum: words} }
	schema, err := jsonschema.For[Report](&jsonschema.ForOptions{TypeSchemas: map[reflect.Type]*jsonschema.Schema{
		reflect.TypeFor[digest.Digest](): {Type: "string", Pattern: `^((sha256|sm3):[0-9a-f]{64})?$`},
		reflect.TypeFor[Result]():        one(Pass, Warn, Fail, Skip, Open, Pending),
		reflect.TypeFor[Kind]():          one(Automatic, External, Manual),
		reflect.TypeFor[Nature]():        one(Authenticity, Integrity, Usability, Safety, Extra),
	}})
	if err != nil {
		t.Fatal(err)
	}
	schema.Schema, schema.Title = "https://json-schema.org/draft/2020-12/schema", "dengbei inspection report 检测报告"
	want, err := json.MarshalIndent(schema, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	want = append(want, '\n')
	if *update {
		if err := os.WriteFile(file, want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	published, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(published, want) {
		t.Errorf("%s is not the schema of this build's reports: run go test ./registry/inspection/fournature -run TestPublishedSchema -update", file)
	}

	var read jsonschema.Schema
	if err := json.Unmarshal(published, &read); err != nil {
		t.Fatal(err)
	}
	rules, err := read.Resolve(nil)
	if err != nil {
		t.Fatal(err)
	}
	text, err := inspect(t, pack(t, map[string][]byte{"绝密.txt": []byte("text"), "a.pdf": []byte("%PDF-1.4"), "b.txt": nil})).Encode()
	if err != nil {
		t.Fatal(err)
	}
	var report map[string]any
	if err := json.Unmarshal(text, &report); err != nil {
		t.Fatal(err)
	}
	if err := rules.Validate(report); err != nil {
		t.Error(err)
	}
	report["overall"] = "GOOD"
	if rules.Validate(report) == nil {
		t.Error("the schema takes a result that there is not")
	}
}

// The published schema takes a metadata scheme with every field that the program knows, and has no other.
func TestPublishedSchemaOfMetadataSchemes(t *testing.T) {
	var schema jsonschema.Schema
	published, err := os.ReadFile("../../../docs/formats/metadata-scheme.schema.json")
	if err := errors.Join(err, json.Unmarshal(published, &schema)); err != nil {
		t.Fatal(err)
	}
	rules, unresolved := schema.Resolve(nil)
	var all map[string]any
	text, err := yaml.Marshal(MetadataScheme{Name: "unit", Version: "1", Elements: []ElementRule{{Type: typeDate}}, Scope: []ScopeRule{{}}})
	if err := errors.Join(unresolved, err, yaml.Unmarshal(text, &all)); err != nil {
		t.Fatal(err)
	}
	if err := rules.Validate(all); err != nil || len(all) != len(schema.Properties) {
		t.Errorf("%d fields, of %d in the schema: %v", len(all), len(schema.Properties), err)
	}
	if delete(all, "approval"); rules.Validate(all) == nil {
		t.Error("it takes a scheme that nobody has approved")
	}
}
