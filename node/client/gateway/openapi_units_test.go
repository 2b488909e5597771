package gateway

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestUnitsHaveADocumentOfTheirOwn(t *testing.T) {
	answer := httptest.NewRecorder()
	New(nil).ServeHTTP(answer, httptest.NewRequest(http.MethodGet, Prefix+"openapi-units.json", nil))

	for text, want := range map[string]bool{
		`"/api/v1/uploads"`: true, `"/api/v1/Items/Proof"`: true, `"mutualTLS"`: true, "| NOT_PUBLISHED | 409 |": true,
		`"/api/v1/Submissions/Decide"`: false, `"bearer"`: false,
	} {
		if strings.Contains(answer.Body.String(), text) != want {
			t.Errorf("it has %s: %t", text, !want)
		}
	}
}
