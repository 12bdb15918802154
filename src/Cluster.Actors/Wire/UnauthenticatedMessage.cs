namespace Cluster.Actors.Wire;

/// <summary>Why a control message failed authentication. The values are part of the wire format.</summary>
internal enum SecretProblem : byte
{
    TheyDiffer = 0,
    SenderHasNone = 1,
    ReceiverHasNone = 2,
}

/// <summary>Delivered instead of a control message that failed authentication. It contains nothing from that message. Local.</summary>
internal sealed record UnauthenticatedMessage(SecretProblem Problem);

/// <summary>The reply to an unauthenticated message, and the only unsigned one. Its only effect is a log line about the secret.</summary>
internal sealed record SecretRefused(SecretProblem Problem) : IControlMessage;
