package node

import (
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dengbei/node/client/gateway"
	"dengbei/node/console"
	"dengbei/node/internal/render"
	"dengbei/node/officer/access"
)

// endpoint is a gRPC method or a route of the console or the gateway.
type endpoint struct {
	name, method   string // the second is the full name of the method whose rights count
	route, changes bool

	// request returns a call with those of some values that the endpoint takes, and a text that tells it from other calls.
	request func(url.Values) (text string, send func(context.Context, *visitor) []byte)
}

// endpoints returns all that there are. Those that may change something come last.
func endpoints() []endpoint {
	var all []endpoint
	for _, method := range access.Methods() {
		if access.Descriptor(method) != nil {
			all = append(all, methodEndpoint(method))
		}
	}
	for _, page := range console.Pages() {
		all = append(all, routeEndpoint(page))
	}
	for _, route := range gateway.Routes() {
		if route.Path == route.Method { // the others take uploads
			all = append(all, gatewayEndpoint(route))
		}
	}

	var reading, changing []endpoint
	for _, e := range all {
		if e.changes {
			changing = append(changing, e)
		} else {
			reading = append(reading, e)
		}
	}
	return append(reading, changing...)
}

// mayChange is false for what reads or gives out content. Accounts with limits can call little else.
func mayChange(method string) bool {
	return !access.Reads(method) && !access.Of(method).Has(access.Limited)
}

func methodEndpoint(method string) endpoint {
	e, descriptor := endpoint{name: access.Short(method), method: method, changes: mayChange(method)}, access.Descriptor(method)
	e.request = func(values url.Values) (string, func(context.Context, *visitor) []byte) {
		request := newMessage(descriptor.Input())
		fillRequest(request.ProtoReflect(), values, !e.changes)

		return fmt.Sprint(request), func(ctx context.Context, v *visitor) (answer []byte) {
			stream, err := v.client.Conn().NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, method)
			if err == nil {
				err = stream.SendMsg(request)
			}
			for err == nil {
				reply := newMessage(descriptor.Output())
				if err = stream.RecvMsg(reply); err == nil {
					answer, err = proto.MarshalOptions{}.MarshalAppend(answer, reply)
				}
			}
			return append(answer, err.Error()...)
		}
	}
	return e
}

// fillRequest sets the fields that have a value by their names. Flags are set only where they change nothing.
func fillRequest(m protoreflect.Message, values url.Values, flags bool) {
	for i := range m.Descriptor().Fields().Len() {
		field := m.Descriptor().Fields().Get(i)
		value := values.Get(string(field.Name()))

		switch {
		case field.Name() == "selection" && field.Message() != nil && values.Has("numbers"):
			fillRequest(m.Mutable(field).Message(), url.Values{"numbers": values["numbers"]}, false)
		case field.Name() == "events" && field.Kind() == protoreflect.Uint32Kind:
			m.Set(field, protoreflect.ValueOfUint32(100))
		case field.FullName() == "dengbei.node.v1.WatchSubmissionRequest.until":
			m.Set(field, protoreflect.ValueOfString("inspected")) // which all are, so it does not wait
		case field.Kind() == protoreflect.BoolKind && !field.IsList() && flags && values.Has("flags"):
			m.Set(field, protoreflect.ValueOfBool(true))
		case field.Kind() != protoreflect.StringKind || value == "":
		case field.IsList():
			m.Mutable(field).List().Append(protoreflect.ValueOfString(value))
		default:
			m.Set(field, protoreflect.ValueOfString(value))
		}
	}
}

var routeWildcard = regexp.MustCompile(`\{[a-z]+\}`)

func routeEndpoint(page console.Page) endpoint {
	verb, pattern, _ := strings.Cut(strings.TrimSuffix(page.Pattern, "{$}"), " ")
	e := endpoint{name: page.Pattern, method: access.Full(page.Method), route: true}
	e.changes = verb != http.MethodGet && mayChange(e.method)

	e.request = func(values url.Values) (string, func(context.Context, *visitor) []byte) {
		address := routeWildcard.ReplaceAllStringFunc(pattern, func(name string) string {
			return cmp.Or(values.Get(strings.Trim(name, "{}")), "none")
		})
		if !strings.Contains(address, "/none") {
			address += "?" + values.Encode()
		}

		return address, func(ctx context.Context, v *visitor) (answer []byte) {
			w := httptest.NewRecorder()
			defer func() {
				if p := recover(); p != nil && p != http.ErrAbortHandler { // which is how a download breaks off
					panic(p)
				}
				answer = append(fmt.Append(nil, w.Header()), w.Body.Bytes()...)
			}()
			v.pages.ServeHTTP(w, httptest.NewRequestWithContext(ctx, verb, address, nil))
			return nil
		}
	}
	return e
}

func gatewayEndpoint(route gateway.Route) endpoint {
	method := access.Full(route.Method)
	e, descriptor := endpoint{name: gateway.Prefix + route.Path, method: method, route: true, changes: mayChange(method)}, access.Descriptor(method)
	e.request = func(values url.Values) (string, func(context.Context, *visitor) []byte) {
		request := newMessage(descriptor.Input())
		fillRequest(request.ProtoReflect(), values, !e.changes)

		return fmt.Sprint(request), func(ctx context.Context, v *visitor) []byte {
			body := strings.NewReader(protojson.MarshalOptions{}.Format(request))
			w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, route.Verb, e.name+"?"+queryOf(request).Encode(), body)
			r.Header.Set("Content-Type", route.Takes)
			v.api.ServeHTTP(w, r)

			answer := w.Body.Bytes()
			for line := range strings.Lines(w.Body.String()) { // JSON has files and pages in base64
				if reply := newMessage(descriptor.Output()); protojson.Unmarshal([]byte(strings.TrimPrefix(line, "data: ")), reply) == nil {
					answer, _ = proto.MarshalOptions{}.MarshalAppend(answer, reply) // it was just decoded
				}
			}
			return answer
		}
	}
	return e
}

// queryOf returns the fields that [fillRequest] has set, as far as an address can have them.
func queryOf(request proto.Message) url.Values {
	query := url.Values{}
	for field, value := range request.ProtoReflect().Range {
		if field.IsList() {
			value = value.List().Get(0)
		}
		if field.Message() == nil {
			query.Set(string(field.Name()), value.String())
		}
	}
	return query
}

// unpacked adds to an answer the content of a ZIP file or a workbook in it, or the text of a PDF.
func (s *markerSweep) unpacked(answer []byte) []byte {
	members := membersOf(answer)
	if at := bytes.Index(answer, []byte("%PDF-1.")); at >= 0 && members == nil {
		return append(answer, s.textOfPDF(answer[at:])...)
	}
	for _, content := range members {
		answer = append(answer, s.unpacked(content)...)
	}
	return answer
}

// membersOf returns the files in a ZIP file by their names, or nil.
func membersOf(answer []byte) map[string][]byte {
	packed, err := zip.NewReader(bytes.NewReader(answer), int64(len(answer)))
	if err != nil {
		return nil
	}
	members := map[string][]byte{}
	for _, f := range packed.File {
		if r, err := f.Open(); err == nil {
			members[f.Name], _ = io.ReadAll(r) // a part may have a marker too
		}
	}
	return members
}

// textOfPDF leaves out white space, since a line may end within a marker.
func (s *markerSweep) textOfPDF(pdf []byte) string {
	x, err := s.node().services.Renderer.Extract(s.t.Context(), "answer.pdf", bytes.NewReader(pdf), int64(len(pdf)), nil, render.Part{})
	if err != nil || x.Text == "" {
		s.t.Errorf("the text of a PDF cannot be searched: %v", err)
	}
	return strings.Join(strings.Fields(x.Text), "")
}
