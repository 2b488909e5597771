package cases

import (
	"encoding/json"
	"net/http"

	"dengbei/node/status/message"
)

// Fault is something that is wrong with one field of a request.
type Fault struct {
	Field   string `json:"field"`
	File    string `json:"file,omitempty"`
	Chinese string `json:"message"`
	English string `json:"message_en"`
}

func faultOf(field, file string, m *message.Message) Fault {
	chinese, _ := message.Translator{}.Detail(m)
	return Fault{field, file, chinese, m.Text}
}

// problem is an error as RFC 9457 has it. Reasons are public: add, never rename.
type problem struct {
	Status  int     `json:"status"`
	Reason  string  `json:"reason"`
	Chinese string  `json:"detail"`
	English string  `json:"detail_en"`
	Faults  []Fault `json:"faults,omitempty"`
}

func newProblem(status int, reason string, m *message.Message) *problem {
	f := faultOf("", "", m)
	return &problem{Status: status, Reason: reason, Chinese: f.Chinese, English: f.English}
}

func withFaults(faults []Fault) *problem {
	p := newProblem(http.StatusUnprocessableEntity, "FAULTS", message.New("case.faults"))
	p.Faults = faults
	return p
}

// Error implements error.
func (p *problem) Error() string { return p.English }

func writeJSON[T *problem | Answer | Outcome](w http.ResponseWriter, status int, mediaType string, v T) {
	w.Header().Set("Content-Type", mediaType)
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // whoever has gone away asks again
}
