package gateway

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"errors"
	"html/template"
	"net/http"
	"path"
	"strings"
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"

	"dengbei/node/officer/access"
)

var (
	//go:embed comments.pb.json
	commentsFile []byte
	//go:embed page.html
	pageFile string
)

// These are as much of OpenAPI 3.0.3 as is used.
type (
	object = map[string]any

	operation struct {
		ID          string             `json:"operationId"`
		Tags        []string           `json:"tags"`
		Summary     string             `json:"summary"`
		Description string             `json:"description,omitempty"`
		Parameters  []parameter        `json:"parameters,omitempty"`
		Request     *content           `json:"requestBody,omitempty"`
		Responses   map[string]content `json:"responses"`
		Security    []object           `json:"security,omitempty"`
	}
	parameter struct {
		Name        string  `json:"name"`
		In          string  `json:"in"`
		Description string  `json:"description,omitempty"`
		Required    bool    `json:"required,omitempty"`
		Schema      *schema `json:"schema"`
	}
	content struct {
		Description string                        `json:"description"`
		Content     map[string]map[string]*schema `json:"content"`
	}
	schema struct {
		Ref         string             `json:"$ref,omitempty"`
		AllOf       []*schema          `json:"allOf,omitempty"` // a reference has no description of its own
		Type        string             `json:"type,omitempty"`
		Format      string             `json:"format,omitempty"`
		Description string             `json:"description,omitempty"`
		Enum        []string           `json:"enum,omitempty"`
		Items       *schema            `json:"items,omitempty"`
		Properties  map[string]*schema `json:"properties,omitempty"`
		Values      *schema            `json:"additionalProperties,omitempty"`
	}
)

func contentOf(text, media string, s *schema) content {
	return content{text, map[string]map[string]*schema{media: {"schema": s}}}
}

func ref(name string) *schema { return &schema{Ref: "#/components/schemas/" + name} }

// document describes the API.
type document struct {
	Paths    map[string]map[string]*operation // by path and verb
	Schemas  map[string]*schema
	comments map[protoreflect.FullName]string
}

func (d *document) operation(r Route) *operation {
	m, right := r.descriptor(), access.Of(access.Full(r.Method))
	o := &operation{
		ID: strings.ReplaceAll(r.Method, "/", "_"), Tags: []string{string(m.Parent().Name())}, Description: d.comments[m.FullName()],
		Summary: "for " + access.Roles(access.Full(r.Method)),
		Responses: map[string]content{
			"200": contentOf("the answer", mediaJSON, d.message(m.Output())), "default": contentOf("what went wrong", mediaProblem, ref("Problem")),
		},
	}
	if right.Review != nil {
		o.Summary += "; to be approved by " + right.Review.String()
	}
	if !right.Open() {
		o.Security = []object{{"secret": []string{}}, {}} // a unit has a client certificate alone, of which OpenAPI 3.0 cannot speak
	}
	switch r.Takes {
	case "":
		for fields, i := m.Input().Fields(), 0; i < fields.Len(); i++ {
			f := fields.Get(i)
			o.Parameters = append(o.Parameters, parameter{string(f.Name()), "query", d.comments[f.FullName()], false, d.field(f)})
		}
	case mediaBytes:
		o.Request = new(contentOf("as they are", mediaBytes, &schema{Type: "string", Format: "binary"}))
	case mediaLines:
		o.Request = new(contentOf("one on each line", mediaLines, d.message(m.Input())))
	default:
		o.Request = new(contentOf("the request", mediaJSON, d.message(m.Input())))
	}
	switch {
	case r.describe != nil:
		o.ID = "Uploads_" + r.Verb
		r.describe(o)
	case m.IsStreamingServer():
		o.Responses["200"] = contentOf(`an event "message" for each reply, then "end" or "problem"`, mediaEvents, d.message(m.Output()))
	case r.keyed():
		o.Parameters = []parameter{{headerKey, "header", "with the same one again it is answered as before, and not done again", false, &schema{Type: "string"}}}
	}
	return o
}

func (d *document) message(m protoreflect.MessageDescriptor) *schema {
	name := strings.TrimPrefix(string(m.FullName()), "dengbei.")
	if d.Schemas[name] == nil {
		s := &schema{Type: "object", Description: d.comments[m.FullName()], Properties: map[string]*schema{}}
		d.Schemas[name] = s
		for fields, i := m.Fields(), 0; i < fields.Len(); i++ {
			f := fields.Get(i)
			property := d.field(f)
			if property.Ref != "" {
				property = &schema{AllOf: []*schema{property}}
			}
			property.Description, s.Properties[string(f.Name())] = d.comments[f.FullName()], property
		}
	}
	return ref(name)
}

func (d *document) field(f protoreflect.FieldDescriptor) *schema {
	switch {
	case f.IsMap():
		return &schema{Type: "object", Values: d.value(f.MapValue())}
	case f.IsList():
		return &schema{Type: "array", Items: d.value(f)}
	}
	return d.value(f)
}

// value follows the JSON mapping of Protocol Buffers.
func (d *document) value(f protoreflect.FieldDescriptor) *schema {
	switch kind := f.Kind(); kind {
	case protoreflect.MessageKind:
		return d.message(f.Message())
	case protoreflect.EnumKind:
		s := &schema{Type: "string"}
		for values, i := f.Enum().Values(), 0; i < values.Len(); i++ {
			s.Enum = append(s.Enum, string(values.Get(i).Name()))
		}
		return s
	case protoreflect.BoolKind:
		return &schema{Type: "boolean"}
	case protoreflect.StringKind:
		return &schema{Type: "string"}
	case protoreflect.BytesKind:
		return &schema{Type: "string", Format: "byte"}
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		return &schema{Type: "number"}
	case protoreflect.Int64Kind, protoreflect.Uint64Kind, protoreflect.Sint64Kind, protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return &schema{Type: "string", Format: kind.String()}
	}
	return &schema{Type: "integer"}
}

// describe returns the document of some routes.
func describe(routes []Route) (*document, error) {
	d := &document{Paths: map[string]map[string]*operation{}, Schemas: map[string]*schema{"Problem": {
		Type: "object", Description: "RFC 9457", Properties: map[string]*schema{
			"title": {Type: "string"}, "status": {Type: "integer"}, "detail": {Type: "string", Description: "for people"},
			"reason": {Type: "string", Description: "for programs, as over gRPC; never renamed"},
		},
	}}}
	unread := json.Unmarshal(commentsFile, &d.comments)
	for _, r := range routes {
		if d.Paths[Prefix+r.Path] == nil {
			d.Paths[Prefix+r.Path] = map[string]*operation{}
		}
		d.Paths[Prefix+r.Path][strings.ToLower(r.Verb)] = d.operation(r)
	}
	return d, unread
}

// described is the document as JSON and as a page. Both are the same on every node of a build.
var described = sync.OnceValues(func() (text, page []byte) {
	d, unread := describe(Routes())
	text, err := json.Marshal(object{
		"openapi": "3.0.3", "info": object{"title": "dengbei", "version": "1"}, "paths": d.Paths,
		"components": object{"schemas": d.Schemas, "securitySchemes": object{"secret": object{"type": "http", "scheme": "bearer"}}},
	})
	var b bytes.Buffer
	t := template.Must(template.New("page").Funcs(template.FuncMap{"base": path.Base, "upper": strings.ToUpper}).Parse(pageFile))
	if err := errors.Join(unread, err, t.Execute(&b, d)); err != nil {
		panic("gateway: " + err.Error()) // all of it is built in
	}
	return text, b.Bytes()
})

func serveDocument(w http.ResponseWriter, _ *http.Request) {
	text, _ := described()
	w.Header().Set("Content-Type", mediaJSON)
	_, _ = w.Write(text) // whoever has gone away needs no answer
}

func servePage(w http.ResponseWriter, _ *http.Request) {
	_, page := described()
	w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'")
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, _ = w.Write(page) // likewise
}
