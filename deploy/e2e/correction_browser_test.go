//go:build e2e

package e2e

import "dengbei/node/identity"

// correctItem corrects a title in one form, and asks for a shorter term, which waits for a colleague.
func (x *importing) correctItem(id string) {
	const title = "关于<王建国>退休的批复"
	page := "items/" + id

	x.as(identity.Custodian, page).click("#correct").fill("[name=reason]", "题名有错字", "[name=title]", title)
	x.look("item-correct").click("main form button.main").until(`document.querySelector("h1").innerText == %q`, title).
		until(`document.querySelectorAll("#revisions dt").length == 1`)
	x.look("item-corrected")
	x.as(identity.Custodian, "items?text=王建国").sees(title)

	x.as(identity.Custodian, page).click("#correct").fill("[name=reason]", "期限有误", "[name=retention]", "1").
		click("main form button.main").sees("无法认定")
	x.b.fill("[name=retention]", "5年").click("main form button.main").until(`document.querySelectorAll("#revisions dt").length == 1`)
	x.as(identity.Registrar, "reviews").sees("可能提前到期鉴定销毁")
	x.look("item-correction-review")
}
