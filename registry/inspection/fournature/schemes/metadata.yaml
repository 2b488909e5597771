# What is looked at where a unit has no scheme of its own. Nobody has approved it, so it only warns. Names are those of DA/T 46-2009.
name: DA/T 46-2009
version: "3"
advisory: true
elements:
  - {name: 题名, required: true, max: 1000}
  - {name: 年度, type: year}
  - {name: 日期, type: date}
  - {name: 办结时间, type: date}
  - {name: 件数, type: count}
  - {name: 页数, type: count}
  - {name: 稿本, values: [M, U, F, 草稿性电子文件, 非正式电子文件, 正式电子文件, 草稿, 定稿, 正本, 副本]}
  - {name: 文件类别, values: [T, I, G, V, A, P, D, O]}
code_rule: 全宗号-门类·年度-保管期限-件号 / 全宗号-目录号-案卷号-件号
archival_code: '[A-Z0-9][0-9]{3}-([A-Z]{2}(·[^·-]+)*(-(Y|D[0-9]{1,3})(-[^·-]+)?)?|[0-9]{1,4})(-[0-9]{1,6}){1,3}'
