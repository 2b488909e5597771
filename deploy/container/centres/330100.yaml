data_dir: /var/lib/dengbei/data
centre: "330100"
peer: {advertise: "192.0.2.11:7400"}
gossip: {advertise: "192.0.2.11:7401"}
web: {advertise: "192.0.2.11:7443"}
longitude: 120.21
latitude: 30.25
timing: lan
