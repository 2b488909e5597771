// Package metrics says in Prometheus' format how a node is; docs/operations/metrics.md lists what.
//
// Labels take their values from the program or from the network's classes and members, never from a request: no caller can make more of them.
package metrics

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/version"
)

// Metrics counts for one node. It is safe for concurrent use.
type Metrics struct {
	counted  *prometheus.Registry
	calls    *prometheus.CounterVec
	duration *prometheus.HistogramVec
	unary    map[string]bool // by every method that there is
}

// New returns metrics at zero.
func New() *Metrics {
	m := &Metrics{
		counted: prometheus.NewRegistry(), unary: map[string]bool{},
		calls: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "dengbei_calls_total", Help: "Calls that have ended: done, refused, failed, or internal for a fault of the node.",
		}, []string{"service", "outcome"}),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "dengbei_call_duration_seconds", Help: "Time of calls that are no streams.", Buckets: prometheus.ExponentialBuckets(0.001, 4, 8),
		}, []string{"service"}),
	}
	for _, method := range access.Methods() {
		d := access.Descriptor(method)
		m.unary[method] = d != nil && !d.IsStreamingClient() && !d.IsStreamingServer()
		m.calls.WithLabelValues(serviceOf(method), "internal") // the first one is a rise too
	}
	m.counted.MustRegister(m.calls, m.duration, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

func serviceOf(method string) string {
	service, _, _ := strings.Cut(access.Short(method), "/")
	return service
}

// Call counts one that has ended, by its full method.
func (m *Metrics) Call(method string, err error, took time.Duration) {
	service, outcome := "unknown", "failed"
	unary, known := m.unary[method]
	if known {
		service = serviceOf(method)
	}
	switch {
	case err == nil:
		outcome = "done"
	case rpc.Refused(err):
		outcome = "refused"
	case status.Code(rpc.ToStatus(err)) == codes.Internal:
		outcome = "internal"
	}
	if m.calls.WithLabelValues(service, outcome).Inc(); unary {
		m.duration.WithLabelValues(service).Observe(took.Seconds())
	}
}

// Facts is how a node is at one moment. What is nil is left out.
type Facts struct {
	Status     *nodepb.StatusReply
	Safety     *nodepb.SafetyReply
	Alarms     []alarm.Alarm
	Credential time.Time // when the node's own ends

	LowerCentres []*nodepb.LowerCentre
}

// Text returns what was counted, and the facts, in version 0.0.4 of the text format.
func (m *Metrics) Text(f Facts) (string, error) {
	families, err := prometheus.Gatherers{m.counted, f.gauges()}.Gather()
	var b strings.Builder
	for _, family := range families {
		if _, err := expfmt.MetricFamilyToText(&b, family); err != nil {
			return "", err
		}
	}
	return b.String(), err
}

func (f Facts) gauges() *prometheus.Registry {
	all := prometheus.NewRegistry()
	gauge := func(name, help string, labels ...string) func(...string) prometheus.Gauge {
		g := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "dengbei_" + name, Help: help}, labels)
		all.MustRegister(g)
		return g.WithLabelValues
	}
	gauge("credential_end_timestamp_seconds", "When the node's credential ends.")().Set(float64(f.Credential.Unix()))
	alarms := gauge("alarms", "Conditions that hold, and incidents that nobody has acknowledged.", "kind", "severity")
	for _, k := range alarm.Kinds() {
		alarms(string(k), string(k.Severity()))
	}
	for _, a := range f.Alarms {
		alarms(string(a.Kind), string(a.Kind.Severity())).Inc()
	}
	if f.Status != nil {
		f.status(gauge)
	}
	if f.Safety != nil {
		f.safety(gauge)
	}
	f.lowerCentres(gauge)
	return all
}

type newGauge = func(name, help string, labels ...string) func(values ...string) prometheus.Gauge

func (f Facts) status(gauge newGauge) {
	s, one := f.Status, map[bool]float64{true: 1}
	gauge("build_info", "Always 1.", "centre", "version")(s.GetCode(), version.String()).Set(1)
	gauge("quorum", "1 if the node has heard from a leader lately.")().Set(one[s.GetQuorum()])
	gauge("leader", "1 if the node leads.")().Set(one[s.GetLeader() == s.GetServerId()])
	gauge("applied_index", "Last entry of Raft's log that this replica has applied.")().Set(float64(s.GetAppliedIndex()))
	gauge("registrations", "Records of the whole network.")().Set(float64(s.GetRegistrations()))
	gauge("log_leaves", "Size of the public log.")().Set(float64(s.GetLogSize()))
	gauge("log_published_leaves", "Size of the newest published checkpoint.")().Set(float64(s.GetPublishedSize()))
	waiting := gauge("submissions_waiting", "Received and not yet registered, returned or refused.", "scope")
	for _, q := range s.GetQueues() {
		waiting(q.GetScope()).Set(float64(q.GetWaiting()))
	}
	missing := gauge("held_missing_files", "Files that this centre has still to fetch for others.")()
	for _, h := range s.GetHoldings() {
		missing.Add(float64(h.GetMissing()))
	}
	// Prometheus keeps the label "job" for itself.
	succeeded := gauge("job_last_success_timestamp_seconds", "When a background job last succeeded; 0 for not since the start.", "name")
	failed := gauge("job_last_error_timestamp_seconds", "When a background job last failed; 0 for not since the start.", "name")
	for _, j := range s.GetJobs() {
		succeeded(j.GetName()).Set(float64(j.GetLastSuccessMillis()) / 1000)
		failed(j.GetName()).Set(float64(j.GetLastErrorMillis()) / 1000)
	}
}

func (f Facts) safety(gauge newGauge) {
	gauge("last_good_backup_timestamp_seconds", "When this centre's newest record was backed up and registered; 0 for never.")().
		Set(float64(f.Safety.GetBackedUpAtMillis() / 1000))
	gauge("last_proven_copy_timestamp_seconds", "Since then some holder of each repository has passed an audit; 0 if of one none has.")().
		Set(float64(f.Safety.GetProvenAtMillis() / 1000))
	gauge("copy_lag_seconds", "Age of the oldest record that a holder lacks; looked at every five minutes.")().Set(float64(f.Safety.GetLagSeconds()))
	gauge("disk_free_bytes", "On the disk of the data directory.")().Set(float64(f.Safety.GetFreeBytes()))
	stored := gauge("stored_bytes", "Size of this centre's repositories.", "class")
	copies := gauge("offsite_copies", "Whole copies elsewhere, of the repository that has fewest.", "class")
	wanted := gauge("offsite_copies_wanted", "Copies elsewhere that the class asks for.", "class")
	fewest := map[string]uint32{}
	for _, r := range f.Safety.GetRepositories() {
		if n, ok := fewest[r.GetClass()]; !ok || r.GetCopies() < n {
			fewest[r.GetClass()] = r.GetCopies()
		}
		stored(r.GetClass()).Add(float64(r.GetSizeBytes()))
		copies(r.GetClass()).Set(float64(fewest[r.GetClass()]))
		wanted(r.GetClass()).Set(float64(r.GetWanted()))
	}
}
