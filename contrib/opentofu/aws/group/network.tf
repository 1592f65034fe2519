# The security groups, and a TCP load balancer that gives applications one address. TLS ends at etcd.

data "aws_subnet" "first" { id = var.subnets[0] }

resource "aws_security_group" "host" {
  name_prefix = "${var.name}-host-"
  vpc_id      = data.aws_subnet.first.vpc_id
  ingress {
    description = "members and operators"
    protocol    = "tcp"
    from_port   = 2379
    to_port     = 2380
    self        = true
    cidr_blocks = var.operator_networks
  }
  dynamic "ingress" {
    for_each = var.ssh_key_name == null ? [] : [22]
    content {
      description = "SSH"
      protocol    = "tcp"
      from_port   = ingress.value
      to_port     = ingress.value
      cidr_blocks = var.operator_networks
    }
  }
  dynamic "ingress" {
    for_each = { clients = 2379, "health check" = 2381 }
    content {
      description     = ingress.key
      protocol        = "tcp"
      from_port       = ingress.value
      to_port         = ingress.value
      security_groups = [aws_security_group.load_balancer.id]
    }
  }
  egress {
    protocol    = "-1"
    from_port   = 0
    to_port     = 0
    cidr_blocks = ["0.0.0.0/0"]
  }
}

resource "aws_security_group" "load_balancer" {
  name_prefix = "${var.name}-load-balancer-"
  vpc_id      = data.aws_subnet.first.vpc_id
  ingress {
    protocol    = "tcp"
    from_port   = 2379
    to_port     = 2379
    cidr_blocks = var.client_networks
  }
  egress {
    protocol    = "tcp"
    from_port   = 2379
    to_port     = 2381
    cidr_blocks = ["0.0.0.0/0"]
  }
}

resource "aws_lb" "etcd" {
  name                             = var.name
  load_balancer_type               = "network"
  internal                         = true
  subnets                          = var.subnets
  security_groups                  = [aws_security_group.load_balancer.id]
  enable_cross_zone_load_balancing = true
}

resource "aws_lb_listener" "etcd" {
  load_balancer_arn = aws_lb.etcd.arn
  protocol          = "TCP"
  port              = 2379
  default_action {
    type             = "forward"
    target_group_arn = aws_lb_target_group.etcd.arn
  }
}

resource "aws_lb_target_group" "etcd" {
  name     = var.name
  vpc_id   = data.aws_subnet.first.vpc_id
  protocol = "TCP"
  port     = 2379

  # Watches never end, so close them before the host is terminated.
  deregistration_delay   = 30
  connection_termination = true

  # This check only routes clients, so it may depend on the quorum. The group does not use it.
  health_check {
    protocol            = "HTTP"
    port                = 2381
    path                = "/readyz"
    matcher             = "200"
    interval            = 5
    timeout             = 3
    healthy_threshold   = 2
    unhealthy_threshold = 2
  }
}

# The group does not replace a running host whose etcd is down, so someone must be told.
resource "aws_cloudwatch_metric_alarm" "members" {
  count               = length(var.alarm_topics) > 0 ? 1 : 0
  alarm_name          = "${var.name}-has-too-few-healthy-members"
  alarm_description   = "To see why, run: elastic-etcd status"
  alarm_actions       = var.alarm_topics
  namespace           = "AWS/NetworkELB"
  metric_name         = "HealthyHostCount"
  dimensions          = { LoadBalancer = aws_lb.etcd.arn_suffix, TargetGroup = aws_lb_target_group.etcd.arn_suffix }
  statistic           = "Maximum"
  period              = 60
  evaluation_periods  = 5
  comparison_operator = "LessThanThreshold"
  threshold           = var.hosts
  treat_missing_data  = "breaching"
}

output "endpoint" {
  description = "The one address for applications"
  value       = "https://${aws_lb.etcd.dns_name}:2379"
}
