# A group of three replicas tolerates the loss of only one, regardless of the number of nodes.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ringtide
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: ringtide
      app.kubernetes.io/component: node
