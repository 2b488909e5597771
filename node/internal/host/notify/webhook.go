package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
)

// answer has the codes with which chat robots answer, also under HTTP 200. They are nil if the body has none.
type answer struct {
	ErrCode *int `json:"errcode"` // DingTalk and WeCom
	Code    *int `json:"code"`    // Feishu
}

const maxAnswerBytes = 64 << 10

// robotRefusal returns the code if the answer is a robot's refusal. Other services use these fields too, often with 200 or 10000 for
// success, so of Code only Feishu's own values count.
func (a answer) robotRefusal() (code int, refused bool) {
	if c := a.ErrCode; c != nil && *c != 0 && *c != http.StatusOK {
		return *c, true
	}
	if c := a.Code; c != nil && (*c == 9499 || *c == 11232 || *c/1000 == 19) {
		return *c, true
	}
	return 0, false
}

// sendToWebhook posts a message as JSON.
func sendToWebhook(ctx context.Context, address string, m Message) error {
	body, err := json.Marshal(m)
	if err != nil {
		return err
	}
	a, err := post(ctx, address, body)
	if code, refused := a.robotRefusal(); refused {
		return fmt.Errorf("the webhook refuses with code %d; if a chat robot is behind it, name that in the rule's key robot", code)
	}
	return err
}

// post returns the answer also with the error for a status other than 2xx. No error has the address, which may be a secret.
func post(ctx context.Context, address string, body []byte) (answer, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body))
	var response *http.Response
	if err == nil {
		r.Close = true
		r.Header.Set("Content-Type", "application/json")
		// After a redirect nothing would be posted, and all would seem well.
		response, err = (&http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}).Do(r)
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err
	}
	if err != nil {
		return answer{}, err
	}
	defer response.Body.Close()
	var a answer
	if json.NewDecoder(io.LimitReader(response.Body, maxAnswerBytes)).Decode(&a) != nil {
		a = answer{} // a webhook may answer with anything
	}
	if response.StatusCode/100 != 2 {
		err = fmt.Errorf("the webhook answers with status %d", response.StatusCode)
	}
	return a, err
}
