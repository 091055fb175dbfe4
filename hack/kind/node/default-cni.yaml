# Kind creates the objects of this file to install a network. Here 10-node.conflist and prepare-kubelet make one, without NetworkPolicy.
apiVersion: v1
kind: ServiceAccount
metadata: {name: no-network-plugin, namespace: kube-system}
