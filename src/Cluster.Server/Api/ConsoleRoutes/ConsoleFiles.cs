using Cluster.Server.Http.Serving;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <summary>Serves the files of the folder Console, which are embedded in this assembly.</summary>
internal static class ConsoleFiles
{
    /// <summary>Nothing inline or from elsewhere. Without a trusted type, no script can turn a string into markup.</summary>
    private const string Policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

    public static Task SendAsync(HttpContext context, string name)
    {
        using var file = typeof(ConsoleFiles).Assembly.GetManifestResourceStream($"console/{name}");
        if (file is null) return context.ReplyAsync(StatusCodes.Status404NotFound, "not found\n");
        byte[] content = new byte[file.Length];
        file.ReadExactly(content);
        context.Response.Headers.ContentSecurityPolicy = Policy;
        string type = Path.GetExtension(name) switch
        {
            ".html" => "text/html",
            ".css" => "text/css",
            ".svg" => "image/svg+xml",
            _ => "text/javascript",
        };
        return context.ReplyAsync(StatusCodes.Status200OK, content, $"{type}; charset=utf-8");
    }
}
