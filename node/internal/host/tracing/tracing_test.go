package tracing

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	collectorpb "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"dengbei/node/config"
)

const title = "离婚登记"

type failing struct {
	healthpb.UnimplementedHealthServer
}

func (failing) Check(context.Context, *healthpb.HealthCheckRequest) (*healthpb.HealthCheckResponse, error) {
	return nil, status.Error(codes.DataLoss, title)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// call has one centre call another that fails, and returns what they have logged.
func call(t *testing.T, cfg config.Traces) string {
	t.Helper()
	var logged strings.Builder
	log := slog.New(slog.NewTextHandler(&logged, nil))
	caller, err := Start(cfg, "330100", log)
	must(t, err)
	called, err := Start(cfg, "330200", log)
	must(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	server := grpc.NewServer(called.Server...)
	healthpb.RegisterHealthServer(server, failing{})
	go server.Serve(l)
	conn, err := grpc.NewClient(l.Addr().String(), append(caller.Client, grpc.WithTransportCredentials(insecure.NewCredentials()))...)
	must(t, err)
	if _, err := healthpb.NewHealthClient(conn).Check(t.Context(), &healthpb.HealthCheckRequest{Service: title}); status.Code(err) != codes.DataLoss {
		t.Errorf("Check() = %v", err)
	}
	must(t, conn.Close())
	server.GracefulStop()
	caller.Close()
	called.Close()
	return logged.String()
}

func TestACallIsOneTraceAndNamesNoRecord(t *testing.T) {
	posted := make(chan []byte, 10)
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		b, err := io.ReadAll(r.Body)
		if posted <- b; err != nil || r.URL.Path != "/v1/traces" {
			t.Errorf("%s: %v", r.URL, err)
		}
	}))
	call(t, config.Traces{Collector: collector.URL + "/v1/traces", Percent: 100})
	call(t, config.Traces{Collector: collector.URL + "/v1/traces"})
	collector.Close()
	close(posted)
	spans, count := map[tracepb.Span_SpanKind]*tracepb.Span{}, 0
	for b := range posted {
		var r collectorpb.ExportTraceServiceRequest
		must(t, proto.Unmarshal(b, &r))
		for _, s := range r.GetResourceSpans()[0].GetScopeSpans()[0].GetSpans() {
			if spans[s.GetKind()], count = s, count+1; s.GetStatus().GetCode() != tracepb.Status_STATUS_CODE_ERROR || bytes.Contains(b, []byte(title)) {
				t.Errorf("%v; want an error without its text", s)
			}
		}
	}
	if count != 2 || !bytes.Equal(spans[tracepb.Span_SPAN_KIND_SERVER].GetParentSpanId(), spans[tracepb.Span_SPAN_KIND_CLIENT].GetSpanId()) {
		t.Errorf("%d spans %v; want the server's below the client's", count, spans)
	}
}

func TestACollectorThatIsAwayIsLogged(t *testing.T) {
	logged := call(t, config.Traces{Collector: "http://127.0.0.1:1/secret", Percent: 100})
	if !strings.Contains(logged, "traces are dropped") || strings.Contains(logged, "secret") {
		t.Errorf("log %q; want a warning without the URL", logged)
	}
}
