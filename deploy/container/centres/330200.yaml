data_dir: /var/lib/dengbei/data
centre: "330200"
peer: {advertise: "192.0.2.12:7400"}
gossip: {advertise: "192.0.2.12:7401"}
web: {advertise: "192.0.2.12:7443"}
longitude: 121.62
latitude: 29.86
timing: lan
