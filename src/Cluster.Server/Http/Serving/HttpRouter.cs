using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Matching;
using Microsoft.AspNetCore.Routing.Patterns;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Cluster.Server.Http.Serving;

/// <summary>ASP.NET Core's endpoint routing over a table of routes.</summary>
internal static class HttpRouter
{
    // The runtime keeps every meter and listener until it is disposed, so all tables of a process share these.
    private static readonly DiagnosticListener Events = new("Cluster.Http");
    private static readonly IMeterFactory Meters =
        new ServiceCollection().AddMetrics().BuildServiceProvider().GetRequiredService<IMeterFactory>();

    /// <param name="guards">Middleware between the choice of a route and its handler.</param>
    public static RequestDelegate Of(IEnumerable<HttpRoute> routes, params Func<HttpContext, RequestDelegate, Task>[] guards)
    {
        // These services hold only memory, so nothing has to dispose them.
        var services = new ServiceCollection()
            .AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance).AddSingleton(typeof(ILogger<>), typeof(NullLogger<>))
            .AddSingleton(Events).AddSingleton(Meters).AddOptions().AddRoutingCore().AddSingleton<MatcherPolicy, ExactSpelling>();
        var application = new ApplicationBuilder(services.BuildServiceProvider()).UseRouting();
        foreach (var guard in guards) application.Use(guard);
        return application.UseEndpoints(table => table.DataSources.Add(new DefaultEndpointDataSource(routes.Select(EndpointOf)))).Build();
    }

    private static RouteEndpoint EndpointOf(HttpRoute route) => new(
        route.Handle, RoutePatternFactory.Parse(route.Pattern), order: 0,
        new EndpointMetadataCollection(route, new HttpMethodMetadata(route.Methods)), route.Pattern);

    /// <summary>Routing ignores case and a trailing slash. A request could then pass a proxy that denies its route.</summary>
    private sealed class ExactSpelling : MatcherPolicy, IEndpointSelectorPolicy
    {
        public override int Order => 0;

        public bool AppliesToEndpoints(IReadOnlyList<Endpoint> endpoints) => true;

        public Task ApplyAsync(HttpContext context, CandidateSet candidates)
        {
            string[] path = (context.Request.Path.Value is ['/', .. var rest] ? rest : "").Split('/');
            for (int i = 0; i < candidates.Count; i++)
                if (candidates[i].Endpoint is RouteEndpoint endpoint && !Spells(endpoint, context.Request.Method, path))
                    candidates.SetValidity(i, false);
            return Task.CompletedTask;
        }

        private static bool Spells(RouteEndpoint endpoint, string method, string[] path)
        {
            var (methods, segments) = (endpoint.Metadata.GetRequiredMetadata<HttpRoute>().Methods, endpoint.RoutePattern.PathSegments);
            if (segments is [] && path is [""]) path = [];
            bool takesRest = segments is [.., { Parts: [RoutePatternParameterPart { IsCatchAll: true }] }];
            if (takesRest ? path.Length < segments.Count : path.Length != segments.Count) return false;
            for (int i = 0; i < segments.Count; i++)
                if (segments[i].Parts is [RoutePatternLiteralPart literal] && literal.Content != path[i]) return false;
            return methods is [] || methods.Contains(method);
        }
    }
}
