# kind create cluster --config test/kubernetes/kind.yaml --kubeconfig kind.config
# docker build --file deploy/Dockerfile --tag azimuth:test . && kind load docker-image azimuth:test
# KUBECONFIG=kind.config npm run suite kubernetes -- --image azimuth:test
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
nodes:
  - role: control-plane
  - { role: worker, labels: { topology.kubernetes.io/zone: zone-a } }
  - { role: worker, labels: { topology.kubernetes.io/zone: zone-b } }
  - { role: worker, labels: { topology.kubernetes.io/zone: zone-c } }
