//go:build e2e

package e2e

import (
	"image"
	"image/png"
	"strings"

	"dengbei/node/identity"
)

// acceptRoutine makes the centre's standing statement in one delivery's form, and counts the clicks for the next delivery, which has a scan.
func (w *walk) acceptRoutine(c *started) {
	first := "submissions/" + w.handIn(c, "收养登记档案", lay(w.t, map[string]string{"登记表.txt": "予以收养登记"}))
	w.b.sees("移交成功").sees("下一步由中心审核")
	w.as(c, identity.Registrar, first).press("[name=declare]").click("[value=accept]").sees("3 项未检测")

	var scan strings.Builder
	must(w.t, png.Encode(&scan, image.NewGray(image.Rect(0, 0, 600, 800))))
	id := w.handIn(c, "低保审批档案", lay(w.t, map[string]string{"审批表.png": scan.String()}))
	w.b.sees("下一步由中心审核")
	button := "main a.button[href$='submissions/" + id + "']"
	w.reload(c, identity.Registrar, "", `document.querySelector("`+button+`")`)
	clicks := 0
	count := func(do func(string) *browser, selector string) *browser {
		clicks++
		return do(selector)
	}
	count(w.b.click, button).until(`document.querySelector(".unread a").innerText == "审批表.png"`).
		until(`document.querySelector("[value=accept]").getBoundingClientRect().bottom <= innerHeight`).look("accept-routine")
	count(w.b.press, "[name=seen]")
	count(w.b.click, "[value=accept]").sees("已人工确认").until(`document.querySelectorAll(".steps .done").length >= 3`)
	if w.t.Logf("a routine delivery is accepted in %d clicks from the overview", clicks); clicks > 3 {
		w.t.Error("want at most 3")
	}
	w.reload(c, identity.Registrar, "submissions/"+id, `document.querySelectorAll(".steps .done").length >= 5`)
	w.as(c, identity.Registrar, "submissions/"+id+"/report").sees("本中心常设声明（李静")
	w.as(c, identity.Custodian, "policy/withdraw").click("#job .main").sees("现在没有常设声明")
}
