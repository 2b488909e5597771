data_dir: /var/lib/dengbei/data
centre: "330102"
peer: {advertise: "192.0.2.14:7400"}
gossip: {advertise: "192.0.2.14:7401"}
web: {advertise: "192.0.2.14:7443"}
longitude: 120.2
latitude: 30.23
timing: lan
