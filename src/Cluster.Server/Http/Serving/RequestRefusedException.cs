using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Http.Serving;

/// <summary>Ends a request with that status, and the message as its error.</summary>
internal sealed class RequestRefusedException(int status, string message) : Exception(message)
{
    public int Status => status;

    public static RequestRefusedException Invalid(string cause) => new(StatusCodes.Status400BadRequest, cause);
}
