data_dir: /var/lib/dengbei/data
centre: "330000"
peer: {advertise: "192.0.2.10:7400"}
gossip: {advertise: "192.0.2.10:7401"}
web: {advertise: "192.0.2.10:7443"}
longitude: 120.15
latitude: 30.27
timing: lan
