// Package tracing sends the calls that a node answers and makes to a collector, as OpenTelemetry spans (OTLP over HTTP).
//
// A span has the method, the times, the server's address and the status code. It has nothing of requests, replies or the texts of errors:
// those name records, and whoever runs a collector may know of none.
package tracing

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"go.opentelemetry.io/contrib/instrumentation/google.golang.org/grpc/otelgrpc"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	"go.opentelemetry.io/otel/sdk/trace"
	"google.golang.org/grpc"

	"dengbei/node/config"
	"dengbei/node/version"
)

// patience is how long a collector may take. No call waits for it: spans that it does not take are dropped.
const patience = 3 * time.Second

// Tracer has the options that make gRPC trace. The zero value traces nothing.
type Tracer struct {
	Server []grpc.ServerOption
	Client []grpc.DialOption

	provider *trace.TracerProvider
}

// Start returns the tracer of a centre, the zero one without a collector. The trace ID alone decides which calls are traced, so centres
// with the same percentage keep the same traces (W3C Trace Context carries it).
func Start(cfg config.Traces, centre string, log *slog.Logger) (Tracer, error) {
	if cfg.Collector == "" {
		return Tracer{}, nil
	}
	otlp, err := otlptracehttp.New(context.Background(), otlptracehttp.WithEndpointURL(cfg.Collector), otlptracehttp.WithTimeout(patience),
		otlptracehttp.WithRetry(otlptracehttp.RetryConfig{}), otlptracehttp.WithProxy(func(*http.Request) (*url.URL, error) { return nil, nil }))
	if err != nil {
		return Tracer{}, fmt.Errorf("traces.collector: %w", err)
	}
	provider := trace.NewTracerProvider(
		trace.WithBatcher(&exporter{SpanExporter: otlp, collector: cfg.Collector, log: log}),
		trace.WithSampler(trace.TraceIDRatioBased(float64(cfg.Percent)/100)),
		trace.WithResource(resource.NewSchemaless(attribute.String("service.name", "dengbei"), attribute.String("service.instance.id", centre),
			attribute.String("service.version", version.String()))))
	options := []otelgrpc.Option{otelgrpc.WithTracerProvider(provider), otelgrpc.WithPropagators(propagation.TraceContext{})}
	return Tracer{
		Server:   []grpc.ServerOption{grpc.StatsHandler(otelgrpc.NewServerHandler(options...))},
		Client:   []grpc.DialOption{grpc.WithStatsHandler(otelgrpc.NewClientHandler(options...))},
		provider: provider,
	}, nil
}

// Close sends the spans that are left, for a few seconds at most.
func (t Tracer) Close() {
	if t.provider == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	_ = t.provider.Shutdown(ctx) // only a late collector fails it, which the exporter logs
}

// exporter takes the texts of errors out of spans, and logs once that a collector is away. It is called by one goroutine at a time.
type exporter struct {
	trace.SpanExporter
	collector string
	log       *slog.Logger
	away      bool
}

// ExportSpans implements [trace.SpanExporter]. It returns no error: the library would print that beside the log.
func (e *exporter) ExportSpans(ctx context.Context, spans []trace.ReadOnlySpan) error {
	bare := make([]trace.ReadOnlySpan, len(spans))
	for i, s := range spans {
		bare[i] = wordless{s}
	}
	err := e.SpanExporter.ExportSpans(ctx, bare)
	if err != nil && !e.away {
		e.log.Warn("traces are dropped until the collector takes them", "err", strings.ReplaceAll(err.Error(), e.collector, "traces.collector"))
	}
	e.away = err != nil
	return nil
}

type wordless struct{ trace.ReadOnlySpan }

// Status implements [trace.ReadOnlySpan].
func (w wordless) Status() trace.Status { return trace.Status{Code: w.ReadOnlySpan.Status().Code} }
