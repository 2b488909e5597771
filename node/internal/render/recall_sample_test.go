package render

import (
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"golang.org/x/image/font/opentype"
)

var pageKinds = []string{"clean", "table", "stamps", "grain", "askew", "turned", "blank"}

const (
	surnames   = "王李张刘陈杨黄赵吴周徐孙马朱胡郭何高林罗郑梁谢宋唐许韩冯邓曹彭曾肖田董袁潘蒋蔡余杜叶程苏魏吕丁沈姚卢姜崔钟谭陆汪范廖贾夏韦傅邹孟熊秦邱薛闫雷龚"
	givenNames = "伟芳娜秀英敏静丽强磊军洋勇艳杰娟涛明超兰霞平刚桂华建国志文玉萍红梅鹏辉春德福贵淑珍凤莲祥瑞庆荣鑫婷琳楠斌慧颖峰翠菊耀宗振海锦坤毅璐"
	vocabulary = `退休 工龄 调动 任免 招工 转正 定级 抚恤 补助 婚姻 登记 宅基地 承包 林权 拆迁 征用 补偿 安置 移民 户籍 迁移 入伍 复员 烈士 表彰 处分 撤销
		批复 请示 纪要 总结 计划 预算 决算 审计 拨款 贷款 税务 供销社 信用社 卫生院 防疫 灌溉 水库 堤防 桥梁 隧道 电网 邮政 广播 教师 毕业 职称 考核
		选举 代表 委员会 办公室 档案馆 派出所 检察院 调解 纠纷 仲裁 合同 协议 公证 继承 房屋 产权 测绘 规划 环境 污染 治理 矿山 煤炭 化肥 种子 棉花
		油菜 茶叶 蚕桑 畜牧 渔业 救灾 扶贫 捐赠 养老 保险 医疗 残疾 儿童 妇女 青年 企业 改制 破产 资产 清查 统计 普查 物价 市场 运输 仓储 消防 事故
		认真 贯彻 执行 研究 同意 按照 规定 及时 办理 手续 加强 领导 落实 责任 监督 检查 组织 实施 确保 质量 完成 任务 情况 问题 意见 措施 标准 范围
		期限 材料 申请 审核 备案 通报 协调 配合 宣传 培训 巩固 提高 逐步 推广 严格 遵守 保守国家秘密 机密文件 密切 机关 秘书 乡镇 街道 村民 群众 干部`
)

// knownPage is a generated scan with what it says. No word is on it twice, so that a second reading cannot count for another line.
type knownPage struct {
	samplePage
	jpeg         []byte
	words, names []string
	marked       bool
	unused       []string
}

func (p *knownPage) word() string {
	word := p.unused[0]
	p.words, p.unused = append(p.words, word), p.unused[1:]
	return word
}

func (p *knownPage) name() string {
	name := string(oneOf(p.Rand, []rune(surnames)...))
	for range oneOf(p.Rand, 1, 2, 2, 2) {
		name += string(oneOf(p.Rand, []rune(givenNames)...))
	}
	p.names = append(p.names, name)
	return name
}

// prose returns a line of at least so many characters, which has a name unless it is short.
func (p *knownPage) prose(chars int) (line string) {
	for i, name, comma := 0, p.IntN(9), 1+p.IntN(9); len([]rune(line)) < chars; i++ {
		if i == comma {
			line += oneOf(p.Rand, "，", "，", "、", "。")
		}
		if i == name {
			line += p.name()
		}
		line += p.word()
	}
	return line
}

func (p *knownPage) table(size float64) {
	const rows, left, top, width, height = 9, 70, 280, 90, 32
	rule := func(x0, y0, x1, y1 float64) {
		box := image.Rect(int(x0*p.scale), int(y0*p.scale), int((x1+0.8)*p.scale), int((y1+0.8)*p.scale))
		draw.Draw(p.img, box, image.NewUniform(blackInk), image.Point{}, draw.Src)
	}
	for row := range rows {
		for column, cell := range []string{fmt.Sprint(row + 1), p.name(), p.word(), p.name(), p.word()} {
			x, y := float64(left+column*width), float64(top+row*height)
			p.print(cell, x+width/2, y+height/2, 0.5, min(size, 14), 0, blackInk, 0)
			rule(x, y, x+width, y)
			rule(x, y, x, y+height)
			rule(x, y+height, x+width, y+height)
			rule(x+width, y, x+width, y+height)
		}
	}
}

// newKnownPage draws the nth page of a kind. The same arguments and fonts give the same page.
func newKnownPage(fonts []*opentype.Font, seed uint64, kind string, n int) *knownPage {
	r := rand.New(rand.NewPCG(seed, uint64(n*len(pageKinds)+slices.Index(pageKinds, kind))))
	p := &knownPage{unused: strings.Fields(vocabulary)}
	p.samplePage = samplePage{Rand: r, fonts: []*opentype.Font{oneOf(r, fonts...)}, scale: oneOf(r, 150.0, 200, 200, 300, 300) / 72}
	r.Shuffle(len(p.unused), func(i, j int) { p.unused[i], p.unused[j] = p.unused[j], p.unused[i] })

	size, paper, grain := image.Pt(int(595*p.scale), int(842*p.scale)), color.RGBA{250, 250, 250, 255}, 0
	switch {
	case kind == "askew":
		p.angle = oneOf(r, -1.0, 1) * p.between(0.01, 0.05)
	case kind == "turned":
		quarters := 1 + n%3
		if p.angle = float64(quarters)*math.Pi/2 + p.between(-0.005, 0.005); quarters != 2 {
			size.X, size.Y = size.Y, size.X
		}
	case kind == "grain", kind == "blank" && n%2 == 1:
		paper, grain = oneOf(r, color.RGBA{200, 200, 200, 255}, color.RGBA{228, 212, 170, 255}), oneOf(r, 25, 45, 65)
	}
	p.img = image.NewRGBA(image.Rectangle{Max: size})
	draw.Draw(p.img, p.img.Rect, image.NewUniform(paper), image.Point{}, draw.Src)
	if kind != "blank" {
		p.marked = n%4 != 3
		p.fill(kind)
	}
	p.jpeg = p.scanned(grain)
	return p
}

func (p *knownPage) fill(kind string) {
	style, size := oneOf(p.Rand, markStyles...), oneOf(p.Rand, 12.0, 14, 16, 16)
	p.print(p.prose(8), 297, 150, 0.5, 24, 0, oneOf(p.Rand, blackInk, redInk), 0)
	if kind == "table" {
		p.table(size)
	} else {
		for i := range 12 {
			p.print(p.prose(oneOf(p.Rand, 25, 25, 25, 4+p.IntN(20))), 60, 280+1.8*size*float64(i), 0, size, 0, blackInk, 0)
		}
	}
	p.print("经办人："+p.name(), 500, 680, 1, size, 0, blackInk, 0)

	if kind == "stamps" {
		style = oneOf(p.Rand, "framed stamp", "bare stamp", "low stamp")
		p.print(p.word()+p.word(), p.between(150, 450), p.between(300, 500), 0.5, 20, p.between(-0.2, 0.2), redInk, 1) // across the text
		p.print(p.name(), 150, 720, 0.5, 20, p.between(-0.2, 0.2), oneOf(p.Rand, redInk, blueInk), 1)
	}
	if p.marked {
		p.mark(style)
	}
}
