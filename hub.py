def hub(s,u,q):
    if '/referrers/' in u.path: return s.out(303,b'',{'Location':'http://pages.test/-/v2/packages/container/package/x%2Freferrers%2Fsha256'})
    return registry(s,u,q)
HOSTS['hub.test']=hub
HOSTS['pages.test']=lambda s,u,q: s.out(429,b'<html>slow down</html>',{'Retry-After':'60'},'text/html')
