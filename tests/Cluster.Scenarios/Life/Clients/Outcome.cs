namespace Cluster.Scenarios.Life.Clients;

/// <summary>What an application knows of a write.</summary>
internal enum Outcome
{
    /// <summary>The call has not returned, and never will if the application was killed.</summary>
    Begun,
    Acknowledged,

    /// <summary>The client has said that nothing was written.</summary>
    Refused,
    Unknown,

    /// <summary>An error that the manual does not tell an application to expect from a failure.</summary>
    Wrong,
}
