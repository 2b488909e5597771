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
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dengbei/node/access"
	"dengbei/node/console"
)

// endpoint is a gRPC method or a route of the console.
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
				answer = fmt.Append(w.Body.Bytes(), w.Header())
			}()
			v.pages.ServeHTTP(w, httptest.NewRequestWithContext(ctx, verb, address, nil))
			return nil
		}
	}
	return e
}

// unpacked adds to an answer the content of a ZIP file or a workbook in it.
func unpacked(answer []byte) []byte {
	packed, err := zip.NewReader(bytes.NewReader(answer), int64(len(answer)))
	if err != nil {
		return answer
	}
	for _, f := range packed.File {
		if r, err := f.Open(); err == nil {
			content, _ := io.ReadAll(r) // a part may have a marker too
			answer = append(answer, content...)
		}
	}
	return answer
}
