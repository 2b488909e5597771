// Package gateway is the JSON API: the node's gRPC services over plain HTTP, for programs that speak nothing else. docs/reference/api.md describes it.
//
// It decides nothing. Each request becomes a call of the same server, in the name of whoever has sent it, so rights, reviews and the logbook are
// those of gRPC. Routes and the OpenAPI document follow from the table of rights and the descriptors: a new method is here without another line.
package gateway

import (
	"context"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"github.com/grpc-ecosystem/grpc-gateway/v2/utilities"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
)

// Prefix is the path below which the API is served.
const Prefix = "/api/v1/"

// Media types.
const (
	mediaJSON    = "application/json"
	mediaLines   = "application/x-ndjson"
	mediaBytes   = "application/octet-stream"
	mediaEvents  = "text/event-stream"
	mediaProblem = "application/problem+json"
)

// Route is one operation of the API.
type Route struct {
	Verb   string // GET, POST or PATCH
	Path   string // below [Prefix], with parameters in braces
	Method string // as "Records/List": the route is for whoever may call that
	Takes  string // media type of the request's body; empty: it has none

	serve    func(*exchange) error
	describe func(*operation)
}

func (r Route) descriptor() protoreflect.MethodDescriptor {
	return access.Descriptor(access.Full(r.Method))
}

// Routes returns every operation: those of an upload, and one for each method that people may call.
func Routes() []Route {
	routes := uploadRoutes()
	for _, method := range access.Methods() {
		d := access.Descriptor(method)
		if d == nil || method == nodepb.Enrolment_Enrol_FullMethodName || slices.Equal(access.Of(method).Roles, []identity.Role{identity.Centre}) {
			continue
		}
		r := Route{Verb: http.MethodPost, Path: access.Short(method), Method: access.Short(method), Takes: mediaJSON, serve: (*exchange).unary}
		if d.Options().(*descriptorpb.MethodOptions).GetIdempotencyLevel() == descriptorpb.MethodOptions_NO_SIDE_EFFECTS {
			r.Verb, r.Takes = http.MethodGet, ""
		}
		if d.IsStreamingServer() {
			r.serve = (*exchange).events
		}
		if d.IsStreamingClient() {
			r.Takes = mediaLines
		}
		routes = append(routes, r)
	}
	return routes
}

// Dial returns a client of the node for whoever has sent a request, with the secret of his session or API token if he has shown one.
type Dial func(r *http.Request, secret string) (*rpc.Client, error)

// New returns the API, which takes requests with their whole paths. What another site has a browser send is refused.
func New(dial Dial) http.Handler {
	api := runtime.NewServeMux(runtime.WithDisablePathLengthFallback(), runtime.WithRoutingErrorHandler(
		func(_ context.Context, _ *runtime.ServeMux, _ runtime.Marshaler, w http.ResponseWriter, _ *http.Request, status int) {
			newProblem(status, "NO_ROUTE", "no operation has this verb and path: see "+Prefix).write(w)
		}))
	answers := &answers{}
	for _, route := range Routes() {
		err := api.HandlePath(route.Verb, Prefix+route.Path, func(w http.ResponseWriter, r *http.Request, path map[string]string) {
			x := &exchange{Route: route, w: w, r: r, control: http.NewResponseController(w), path: path, answers: answers}
			if err := x.run(dial); err != nil {
				x.writing()
				problemOf(err).write(w)
			}
		})
		if err != nil {
			panic("gateway: " + err.Error()) // paths are constants
		}
	}
	mux := http.NewServeMux()
	mux.Handle(Prefix, api)
	mux.HandleFunc("GET "+Prefix+"openapi.json", serveDocument)
	mux.HandleFunc("GET "+Prefix+"openapi-units.json", serveUnitsDocument)
	mux.HandleFunc("GET "+Prefix+"{$}", servePage)
	sites := http.NewCrossOriginProtection()
	sites.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		newProblem(http.StatusForbidden, "CROSS_ORIGIN", "a page of another site has sent this").write(w)
	}))
	return sites.Handler(mux)
}

// exchange is one request on its way.
type exchange struct {
	Route
	w       http.ResponseWriter
	r       *http.Request
	control *http.ResponseController
	path    map[string]string
	answers *answers
	client  *rpc.Client
	body    *body
}

func (x *exchange) run(dial Dial) (err error) {
	x.w.Header().Set("Cache-Control", "no-store")
	if media, _, _ := mime.ParseMediaType(x.r.Header.Get("Content-Type")); x.Takes != "" && media != x.Takes {
		return newProblem(http.StatusUnsupportedMediaType, "MEDIA_TYPE", "send it with Content-Type: "+x.Takes)
	}
	scheme, secret, _ := strings.Cut(x.r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		secret = ""
	}
	if x.client, err = dial(x.r, secret); err != nil {
		return err
	}
	defer x.client.Close()
	x.body = &body{x: x}
	defer x.body.end()
	return x.serve(x)
}

// me asks the node who has sent the request.
func (x *exchange) me() (*nodepb.MeReply, error) {
	return x.client.Accounts.Me(x.r.Context(), &nodepb.MeRequest{})
}

// maxJSON bounds one message.
const maxJSON = 1 << 20

func tooLarge() error {
	return newProblem(http.StatusRequestEntityTooLarge, "TOO_LARGE", fmt.Sprintf("a message has at most %d bytes: make several of it", maxJSON))
}

// request reads the one message of a call.
func (x *exchange) request() (proto.Message, error) {
	if x.Takes == "" {
		return x.query()
	}
	text, err := io.ReadAll(io.LimitReader(x.body, maxJSON+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxJSON {
		return nil, tooLarge()
	}
	return x.decode(text)
}

func (x *exchange) decode(text []byte) (proto.Message, error) {
	m := dynamicpb.NewMessage(x.descriptor().Input())
	if err := (protojson.UnmarshalOptions{RecursionLimit: 32}).Unmarshal(text, m); err != nil {
		return nil, fmt.Errorf("no %s in JSON: %.200s: %w", m.Descriptor().Name(), err, rpc.ErrInvalid)
	}
	return m, nil
}

func (x *exchange) query() (proto.Message, error) {
	m := dynamicpb.NewMessage(x.descriptor().Input())
	values, err := url.ParseQuery(x.r.URL.RawQuery)
	for name := range values {
		if m.Descriptor().Fields().ByName(protoreflect.Name(name)) == nil { // a filter that is misspelt would let everything through
			err = fmt.Errorf("%s has no parameter %.64q", x.Method, name)
		}
	}
	if err == nil {
		err = runtime.PopulateQueryParameters(m, values, utilities.NewDoubleArray(nil))
	}
	if err == nil {
		_, err = proto.Marshal(m) // which takes no text that is not UTF-8
	}
	if err != nil {
		return nil, fmt.Errorf("%.200s: %w", err, rpc.ErrInvalid)
	}
	return m, nil
}

// encode writes a message on one line, with the names of its proto file, and with zeros.
func encode(m proto.Message) ([]byte, error) {
	return protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true}.Marshal(m)
}

func (x *exchange) unary() error {
	req, err := x.request()
	if err != nil {
		return err
	}
	call := func(ctx context.Context) (proto.Message, error) {
		reply := dynamicpb.NewMessage(x.descriptor().Output())
		return reply, x.client.Conn().Invoke(ctx, access.Full(x.Method), req, reply)
	}
	if key := x.r.Header.Get(headerKey); key != "" && x.keyed() {
		return x.answer(x.once(key, req, call))
	}
	return x.answer(call(x.r.Context()))
}

// answer sends a reply, unless there is an error in its place.
func (x *exchange) answer(reply proto.Message, err error) error {
	if err != nil {
		return err
	}
	text, err := encode(reply)
	if err != nil {
		return err
	}
	x.w.Header().Set("Content-Type", mediaJSON)
	x.writing()
	_, _ = x.w.Write(append(text, '\n')) // whoever has gone away needs no answer
	return nil
}
