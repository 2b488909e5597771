# 移交与接收: what is looked at when a delivery arrives. What needs a service or a person does not block here: a centre that has a
# desk for it says so in a scheme of its own. A scanner that is set up holds up what it did not look at, whatever stands here.
link: YJ
version: "1"
blocking: [1-1a, 1-3, 1-4, 1-7, 1-8, 1-10, 1-11, 1-12, 1-13, 1-14, 2-1, 2-2, 2-4, 2-7, 2-10, 2-11, 3-1, 3-3, 3-7, 3-8, 4-3, X-1, X-4, X-7]
others: [1-1b, 1-1c, 1-1d, 1-2, 1-5, 1-6, 2-3, 2-5, 2-6, 2-8, 2-9, 3-4, 4-1, 4-2, 4-4, 4-5, 4-6, 4-7, X-2, X-3, X-5, X-6, X-12]
