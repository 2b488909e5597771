package codepage

import (
	"sync"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
)

// frequent has characters that names of office files often have: those of both scripts, then simplified ones, then traditional ones.
const frequent = "" +
	"一二三四五六七八九十年月日第期季度上下中大小新原正副本附件文案卷宗目表格名公告通知函令批示意見决定法律例章程制方策政府市省局委部科室院校所" +
	"人民事工作生活合同收入支出利用管理行安全保密信息料照片相影像音稿草初修改更字序列清明款金核查考研究建立水土地林山河海城村街道路交教育培" +
	"社的和及在是有不自主要重基情成果分析算物品食医康老退休干任免命申回答身份家庭子女学化技能力源境治防火急指手册模板式面封底首页完整其他各" +
	"北南西京江浙杭州台港王李黄周吴徐朱高何郭林志平文明华英美秀玉春心天元共企司代先近前后内外多加反求提供需使施效益置比值存放布述排班" +
	"档录会议纪报总结计划关于请复发号图书证记资财务预审规办实项设备统数据单业员级区县乡镇国党组织团检调处简历说扫描传输开标题类别础现场验" +
	"产权经济农环卫疗险税费账凭购销货价进问应对时间长门动条约协领导讲话张刘陈杨赵孙马东为与专参评选举奖励训练职称试测网电视频样归汇编馆" +
	"檔錄會議紀報總結計劃畫關於請復覆發號圖書證記資財務預審規辦實項設備統數據單業員級區縣鄉鎮國黨組織團檢調處簡歷說掃傳輸開標題類別礎現場驗" +
	"產權經濟農環衛療險稅費帳憑購銷貨價進問應對時間長門動條約協領導講話張劉陳楊趙孫馬東為與專參評選舉獎勵訓練職稱試測網電視頻樣歸彙編館" +
	"见決醫學冊頁黃吳華後內臺灣簽夾"

// ranks has the cost of the characters that GB 2312 and Big5 have, each of which lists the common ones first.
type ranks struct {
	frequent map[rune]bool
	inPage   map[NameEncoding]map[rune]int
}

var chineseRanks = sync.OnceValue(func() ranks {
	r := ranks{frequent: map[rune]bool{}, inPage: map[NameEncoding]map[rune]int{
		GBK:  costsOfCodes(simplifiedchinese.GBK, 0xA1, level{0xB0A1, 0xD7F9, costCommon}, level{0xD8A1, 0xF7FE, costUncommon}),
		Big5: costsOfCodes(traditionalchinese.Big5, 0x40, level{0xA440, 0xC67E, costCommon}),
	}}
	for _, c := range frequent {
		r.frequent[c] = true
	}
	return r
})

// level is a range of codes whose characters are about equally common. The second level of Big5 is so large that its characters are rare.
type level struct{ first, last, cost int }

// costsOfCodes returns the costs of the codes whose second byte is at least firstTrail.
func costsOfCodes(page encoding.Encoding, firstTrail byte, levels ...level) map[rune]int {
	costs := map[rune]int{}
	for _, l := range levels {
		for code := l.first; code <= l.last; code++ {
			text, ok := decoded(string([]byte{byte(code >> 8), byte(code)}), page)
			if ok && byte(code) >= firstTrail {
				costs[[]rune(text)[0]] = l.cost
			}
		}
	}
	return costs
}

// costOfChinese says how surprising a character is in a name that was written in a code page.
func costOfChinese(c rune, page NameEncoding) int {
	r := chineseRanks()
	cost, isListed := r.inPage[page][c]

	switch {
	case r.frequent[c] && isListed:
		return costFrequent
	case r.frequent[c]: // a traditional form in GBK
		return costCommon
	case isListed:
		return cost
	case r.inPage[Big5][c] == costCommon:
		return costUncommon
	}
	return costRare
}
