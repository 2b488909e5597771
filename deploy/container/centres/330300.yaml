data_dir: /var/lib/dengbei/data
centre: "330300"
peer: {advertise: "192.0.2.13:7400"}
gossip: {advertise: "192.0.2.13:7401"}
web: {advertise: "192.0.2.13:7443"}
longitude: 120.7
latitude: 27.99
timing: lan
