package notify

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"dengbei/node/config"
)

// Limits of a robot's text. WeCom counts the text. DingTalk and Feishu take a body of 20,000 bytes, and JSON may double the text.
const (
	maxWeComTextBytes = 2048
	maxRobotTextBytes = 9000
)

// textMessage is what DingTalk and WeCom take.
type textMessage struct {
	Type string `json:"msgtype"`
	Text struct {
		Content string `json:"content"`
	} `json:"text"`
}

type feishuMessage struct {
	Timestamp string `json:"timestamp,omitempty"` // seconds
	Sign      string `json:"sign,omitempty"`
	Type      string `json:"msg_type"`
	Content   struct {
		Text string `json:"text"`
	} `json:"content"`
}

// sendToRobot posts a message as plain text. It is delivered only if the robot answers with code 0.
func sendToRobot(ctx context.Context, r config.Rule, m Message, now time.Time) error {
	secret, err := robotSecret(r.SecretFile)
	if err != nil {
		return err
	}
	address, body, err := robotRequest(r, m, secret, now)
	if err != nil {
		return err
	}
	answer, err := post(ctx, address, body)
	code := cmp.Or(answer.ErrCode, answer.Code)
	switch {
	case code != nil && *code != 0:
		return refusal(*code)
	case err != nil:
		return err
	case code == nil:
		return fmt.Errorf("the answer is not that of a %s robot: check the webhook's address and any proxy", r.ChatRobot())
	}
	return nil
}

func robotSecret(file string) (string, error) {
	if file == "" {
		return "", nil
	}
	secret, err := readSecret(file)
	if secret = strings.TrimSpace(secret); err == nil && (secret == "" || strings.ContainsFunc(secret, func(c rune) bool { return c <= ' ' || c > '~' })) {
		err = fmt.Errorf("%s must hold the robot's signing secret and nothing else", file)
	}
	return secret, err
}

func robotRequest(r config.Rule, m Message, secret string, now time.Time) (address string, body []byte, err error) {
	u, err := url.Parse(r.Webhook)
	if err != nil {
		return "", nil, errors.New("the webhook is no URL") // the parser's error would quote it
	}
	robot, limit := r.ChatRobot(), maxRobotTextBytes
	if robot == config.WeCom {
		limit = maxWeComTextBytes
	}
	text := m.chatText(texts(r.Language), limit)
	if robot == config.Feishu {
		message := feishuMessage{Type: "text"}
		message.Content.Text = text
		if secret != "" {
			message.Timestamp = strconv.FormatInt(now.Unix(), 10)
			message.Sign = sign(message.Timestamp+"\n"+secret, "") // unlike DingTalk, the string is the key
		}
		body, err = encode(message)
		return u.String(), body, err
	}
	if secret != "" {
		query, millis := u.Query(), strconv.FormatInt(now.UnixMilli(), 10)
		query.Set("timestamp", millis)
		query.Set("sign", sign(secret, millis+"\n"+secret))
		u.RawQuery = query.Encode()
	}
	message := textMessage{Type: "text"}
	message.Text.Content = text
	body, err = encode(message)
	return u.String(), body, err
}

func sign(key, text string) string {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(text))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// encode leaves & and > as they are: escaped, each would take six bytes.
func encode[M textMessage | feishuMessage](message M) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(message)
	return b.Bytes(), err
}

// refusal explains a robot's code. The robot's own words are left out, because they may quote the token.
func refusal(code int) error {
	advice := "look it up in the service's manual"
	switch code {
	case 310000:
		advice = "its security settings do not match: check secret_file, this machine's clock, the keywords and the allowed addresses"
	case 19021:
		advice = "check secret_file and this machine's clock"
	case 19022:
		advice = "this machine's address is not allowed"
	case 19024:
		advice = "the message has none of its keywords"
	case 300001, 300005, 400101, 93000, 19001:
		advice = "the token in the webhook is not valid"
	case 400013, 400102, 400106:
		advice = "the robot is turned off, or it or its group no longer exists"
	case 130101, 410100, 45009, 11232:
		advice = "it gets too many messages"
	case 90030:
		advice = "the organisation has used up its allowance of webhook calls"
	}
	return fmt.Errorf("the robot refuses with code %d: %s", code, advice)
}
