# A group of three replicas can spare one, however many nodes there are.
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
